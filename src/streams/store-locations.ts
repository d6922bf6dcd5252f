/** Which instance has a store, or a key of it. Only instances with an `application.server` are known. */
import { partitionForKey } from "../../protocol/partitioner.ts";
import { type HostTasks, splitTaskId, taskId } from "./runtime/group-member.ts";
import type { Instance } from "./runtime/instance.ts";
import { serialize } from "./serdes.ts";
import type { HostInfo, Settings } from "./settings.ts";
import { homeOfStore, partitionBytes } from "./topology/key-homes.ts";
import type { Plan } from "./topology/plan.ts";
import type { StoreSpec } from "./topology/specs.ts";
import { changelogTopic } from "./topology/topics.ts";

/** The address, stores and tasks of one instance of the application. */
export interface StreamsMetadata {
  /** The instance's `application.server`. */
  readonly hostInfo: HostInfo;
  /** The named stores of its active tasks, and the global ones. */
  readonly stateStoreNames: readonly string[];
  /** The named stores of its standby tasks. */
  readonly standbyStateStoreNames: readonly string[];
  /** The ids of its active tasks. */
  readonly tasks: readonly string[];
  /** The ids of its standby tasks. */
  readonly standbyTasks: readonly string[];
}

/** Which instances have a key of a store. */
export interface KeyQueryMetadata {
  /** The instance that processes the key, and can be queried for it. */
  readonly activeHost: HostInfo;
  /** The instances that keep a standby copy. */
  readonly standbyHosts: readonly HostInfo[];
  /** The key's partition; -1 for a global store. */
  readonly partition: number;
}

const hostInfoOf = ({ host, port }: HostInfo): HostInfo => ({ host, port });

export function metadataOf({ subtopologies, globals }: Plan, host: HostTasks): StreamsMetadata {
  const names = (stores: readonly StoreSpec[]): string[] =>
    stores.filter(({ isQueryable }) => isQueryable).map(({ name }) => name);
  const storesOf = (tasks: readonly string[]): StoreSpec[] =>
    subtopologies
      .filter(({ id }) => tasks.some((task) => splitTaskId(task).subtopologyId === id))
      .flatMap(({ stores }) => stores);
  return {
    hostInfo: hostInfoOf(host),
    stateStoreNames: names([...storesOf(host.active), ...globals.map(({ store }) => store)]),
    standbyStateStoreNames: names(storesOf(host.standby)),
    tasks: host.active,
    standbyTasks: host.standby,
  };
}

export async function locateKey(
  plan: Plan,
  { applicationId, server }: Settings,
  instance: Instance,
  store: StoreSpec,
  key: unknown,
): Promise<KeyQueryMetadata | null> {
  if (key === null || key === undefined) throw new TypeError("The key of a query must not be null.");
  const subtopology = plan.subtopologies.find(({ stores }) => stores.includes(store));
  if (subtopology === undefined) return server && { activeHost: server, standbyHosts: [], partition: -1 };
  if (!instance.hosts.some(({ active }) => active.length > 0)) return null;
  const topic = changelogTopic(applicationId, store);
  const bytes = serialize(store.keySerde, key, topic) as Uint8Array;
  const home = homeOfStore(plan, applicationId, store);
  const partition = partitionForKey(
    (home && partitionBytes(home, store.keySerde, key)) ?? store.keySerde.partitionKey?.(bytes) ?? bytes,
    await instance.partitionCount(topic),
  );
  const id = taskId(subtopology.id, partition);
  const owner = instance.hosts.find(({ active }) => active.includes(id));
  const standbyHosts = instance.hosts.filter(({ standby }) => standby.includes(id)).map(hostInfoOf);
  return owner === undefined ? null : { activeHost: hostInfoOf(owner), standbyHosts, partition };
}
