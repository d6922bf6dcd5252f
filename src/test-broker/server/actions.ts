/** The control API: one action for each path. Each takes a JSON object and returns one. */
import type * as v from "valibot";
import { eventually, NotYet } from "./calls.ts";
import type { TestCluster } from "./cluster.ts";
import type { ClusterData } from "./data.ts";
import type { Faults } from "./faults.ts";
import { type FetchObservers, waitForGroupReady } from "./group-readiness.ts";
import { rebalance, waitForGroup } from "./groups.ts";
import { read, seed } from "./records.ts";
import type { RequestLog } from "./request-log.ts";
import * as schemas from "./schemas.ts";
import { advanceClock } from "./time-travel.ts";
import { createTopic, moveLeader, whenUsable } from "./topics.ts";

export type Action = (body: unknown) => Promise<unknown>;

export interface Controlled {
  readonly cluster: TestCluster;
  readonly data: ClusterData;
  readonly faults: Faults;
  readonly requests: RequestLog;
  readonly fetchObservers: FetchObservers;
}

function action<Schema extends v.GenericSchema>(schema: Schema, run: (body: v.InferOutput<Schema>) => unknown): Action {
  return async (body) => (await run(schemas.parse(schema, body))) ?? {};
}

export function actionsOf({
  cluster,
  data,
  faults,
  requests,
  fetchObservers,
}: Controlled): ReadonlyMap<string, Action> {
  let last: Promise<unknown> = Promise.resolve();
  /** Actions that stop or start nodes run one at a time. */
  const exclusive = (run: Action): Action => {
    return (body) => {
      const result = last.then(() => run(body));
      last = Promise.allSettled([result]);
      return result;
    };
  };
  const reset = async (): Promise<void> => {
    faults.clear();
    await cluster.withoutClients(() => data.reset());
    requests.clear();
  };
  const { emptySchema, idSchema, nodeSchema } = schemas;
  return new Map([
    ["create-topic", action(schemas.topicSchema, (spec) => createTopic(cluster, spec))],
    ["seed", action(schemas.seedSchema, async (spec) => ({ records: await seed(cluster, spec) }))],
    ["read", action(schemas.readSchema, async (spec) => ({ records: await read(cluster, spec) }))],
    ["wait-for-group", action(schemas.waitSchema, (spec) => waitForGroup(cluster, spec))],
    ["wait-for-group-ready", action(schemas.readySchema, (spec) => waitForGroupReady(cluster, fetchObservers, spec))],
    ["reset", exclusive(action(emptySchema, reset))],
    ["snapshot", exclusive(action(emptySchema, async () => ({ id: await data.snapshot() })))],
    ["restore", exclusive(action(idSchema, ({ id }) => data.restore(id)))],
    ["faults/add", action(schemas.faultSchema, (spec) => ({ id: faults.add(spec).id }))],
    ["faults/hits", action(idSchema, ({ id }) => ({ hits: faults.get(id).hits }))],
    ["faults/remove", action(idSchema, ({ id }) => faults.remove(id))],
    ["faults/clear", action(emptySchema, () => faults.clear())],
    ["requests", action(schemas.filterSchema, (filter) => ({ requests: requests.list(filter) }))],
    ["move-leader", action(schemas.leaderSchema, async (spec) => ({ node: await moveLeader(cluster, spec) }))],
    ["kill-node", exclusive(action(nodeSchema, ({ node }) => cluster.kill(node).then(() => failedOver(cluster))))],
    ["restart-node", exclusive(action(nodeSchema, ({ node }) => cluster.start(node).then(() => failedOver(cluster))))],
    ["rebalance", action(schemas.groupSchema, ({ groupId }) => rebalance(cluster, faults, groupId))],
    ["advance-clock", action(schemas.clockSchema, ({ ms }) => advanceClock(cluster, ms))],
  ]);
}

/** Every running node advertises exactly the running ones, and partitions have leaders. Needs a quorum. */
async function failedOver(cluster: TestCluster): Promise<void> {
  if (!cluster.hasQuorum) return;
  await eventually("complete the failover", () => {
    for (const { id, fenced } of cluster.running.flatMap((node) => [...node.image().brokers.values()])) {
      if (fenced !== (cluster.node(id) === undefined)) throw new NotYet(`node ${id} is ${fenced ? "" : "not "}fenced`);
    }
  });
  await whenUsable(cluster);
}
