/** The machines that the nodes have registered. */
import { type MachineOf, machinesOf, type RegisteredNode } from "../../common/config/machines.ts";
import type { MetadataImage } from "./image.ts";

/**
 * A registration names its machine in a supported feature, such as `odradek.machine.kafka1`. That is the only place in
 * which every controller, also Apache Kafka's, stores a text of the node's choice.
 */
export const MACHINE_FEATURE_PREFIX = "odradek.machine.";

type Registrations = Pick<MetadataImage, "brokers" | "controllers">;

interface AddressedNode {
  readonly id: number;
  readonly endpoints: { values(): Iterable<{ readonly host: string }> };
  readonly features?: ReadonlyMap<string, unknown>;
}

interface Machines {
  readonly controllers: Registrations["controllers"];
  readonly machineOf: MachineOf;
  readonly independent: MachineOf;
}

/** Elections and ISR changes ask for each partition. */
const cache = new WeakMap<Registrations["brokers"], Machines>();

function registeredNode({ id, endpoints, features }: AddressedNode): RegisteredNode {
  const feature = features?.keys().find((name) => name.startsWith(MACHINE_FEATURE_PREFIX));
  const hosts = Array.from(endpoints.values(), ({ host }) => host);
  return { id, hosts, machine: feature?.slice(MACHINE_FEATURE_PREFIX.length) };
}

/** As `machinesIn`, and also for voters that have not registered, as before metadata.version 3.7. */
export function machinesWithVoters(
  { brokers, controllers }: Registrations,
  voters: readonly AddressedNode[],
): MachineOf {
  // Of a node with both roles, the broker's registration counts.
  const nodes = new Map([...voters, ...controllers.values(), ...brokers.values()].map((node) => [node.id, node]));
  return machinesOf(Array.from(nodes.values(), registeredNode));
}

function cached(image: Registrations): Machines {
  const { brokers, controllers } = image;
  const known = cache.get(brokers);
  if (known?.controllers === controllers) return known;
  const machineOf = machinesWithVoters(image, []);
  const independent: MachineOf = new Set(brokers.keys().map(machineOf)).size > 1 ? machineOf : (id) => id;
  cache.set(brokers, { controllers, machineOf, independent });
  return { controllers, machineOf, independent };
}

export const machinesIn = (image: Registrations): MachineOf => cached(image).machineOf;

/**
 * For a rule that needs two independent brokers, or a majority of them. If all brokers are on one machine, each counts
 * for itself: such a cluster can survive only the failures of single nodes, and must still handle those.
 */
export const independentIn = (image: Registrations): MachineOf => cached(image).independent;

export const countIndependent = (image: Registrations, ids: readonly number[]): number =>
  new Set(ids.map(independentIn(image))).size;
