/** Finds a broker whose file was copied from another's, with its `advertised.listeners`. */
import type { Address } from "../../../base/ports.ts";
import type { BrokerRegistration, MetadataImage } from "./image.ts";

/**
 * Says why the broker may not register, or returns null. If a running broker has all of its addresses, every fetch for
 * it would go to that one, and as a leader it would drop its healthy followers from the ISR.
 *
 * Brokers may share some addresses, such as a load balancer's. A broker keeps the addresses that it is registered with,
 * so one that took them during its restart cannot lock it out.
 */
export function addressConflict(image: MetadataImage, brokerId: number, listeners: readonly Address[]): string | null {
  const textOf = ({ host, port }: Address): string => `${host.toLowerCase()}:${port}`;
  const wanted = new Set(listeners.map(textOf));
  const hasAll = ({ endpoints }: BrokerRegistration): boolean =>
    wanted.isSubsetOf(new Set(endpoints.values().map(textOf)));
  const owners = wanted.size === 0 ? [] : [...image.brokers.values()].filter(hasAll);
  const running = owners.find(({ fenced }) => !fenced);
  if (running === undefined || owners.some(({ id }) => id === brokerId)) return null;
  return `Broker ${running.id} already advertises ${[...wanted].join(", ")}. Give advertised.listeners of node ${brokerId} its own address`;
}
