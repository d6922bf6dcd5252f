/**
 * The planner: a pure function from a snapshot of the cluster to moves, in steps that a node runs in slices.
 *
 * Each phase makes only moves that improve its own measure and worsen none of an earlier phase, and the phases repeat
 * until none moves anything. Whether a move exists depends only on where the replicas are. The plan for the result of
 * a plan is therefore empty.
 */
import type { Steps } from "../../../../base/slices.ts";
import { isReassigning } from "../cluster/access.ts";
import { type BrokerLoad, type BrokerSpread, type Move, moveReasons, type Plan } from "../results.ts";
import { spreadTopics, spreadTotals } from "./counts.ts";
import { DISK_MARGIN_PERCENT, Layout, type Node, type Part, type PlanOptions, type Snapshot } from "./layout.ts";
import { balanceLeaders } from "./leaders.ts";
import { evenLoads, replicaRole } from "./loads.ts";
import { evacuateAndResize, problemTexts, relieveDisks, separate } from "./required.ts";

/** Bounds the time of a plan; the phases come to rest long before. */
const PASSES_MAX = 100;
const PROBLEMS_NAMED = 10;

export function* planMoves(snapshot: Snapshot, options: PlanOptions): Steps<Plan> {
  const layout = yield* Layout.of(snapshot, options);
  const obstacles = yield* evacuateAndResize(layout);
  yield* balanceReplicas(layout);
  yield* balanceLeaders(layout, PASSES_MAX);
  const all = problemTexts(obstacles);
  const problems = all.slice(0, PROBLEMS_NAMED);
  if (all.length > PROBLEMS_NAMED) problems.push(`${all.length - PROBLEMS_NAMED} more topics cannot move.`);
  for (const node of options.balance ? layout.nodes : []) {
    if (node.broker.isLive || node.isLeaving || layout.replicas.total(node) === 0) continue;
    problems.push(`Broker ${node.id} has replicas and is down: start it, or drain it.`);
  }
  const limits = options.balance ? diskLimits(layout) : [];
  return {
    ...(yield* summarize(layout)),
    problems,
    deferred: obstacles.deferred,
    ...(limits.length > 0 && { limits }),
  };
}

function diskLimits({ open, options }: Layout): string[] {
  const limit = options.diskPercentMax - DISK_MARGIN_PERCENT;
  return open.flatMap(({ id, broker, disk }) => {
    // Moves between brokers that share a disk need no space.
    if (disk === null || open.every((other) => other.disk === disk)) return [];
    const percent = Math.round((100 * disk.usedBytes) / disk.totalBytes);
    if (!(percent >= limit)) return [];
    return `Broker ${id} (${broker.host}) gets no further replicas: its disk is ${percent} % full after this plan, and balancing fills none beyond ${limit} %. Free space there, or raise odradek.balancer.disk.max.percent.`;
  });
}

function* balanceReplicas(layout: Layout): Steps {
  const { balance } = layout.options;
  const role = replicaRole(layout);
  for (let pass = 0; pass < PASSES_MAX; pass++) {
    const moved = [
      balance && (yield* separate(layout)),
      balance && (yield* relieveDisks(layout)),
      yield* spreadTopics(layout),
      yield* spreadTotals(layout),
    ];
    if (moved.includes(true)) continue;
    let rounds = 0;
    while (balance && rounds < PASSES_MAX && (yield* evenLoads(layout, role))) rounds++;
    if (rounds === 0) return;
  }
}

type Load = { -readonly [Key in keyof BrokerLoad]: number };

function* summarize({ nodes, parts, options }: Layout): Steps<Pick<Plan, "moves" | "bytes" | "brokers">> {
  const empty = (): Load => ({ replicas: 0, leaders: 0, bytes: 0, bytesPerSecond: 0 });
  const [before, after] = [nodes.map(empty), nodes.map(empty)];
  const add = (loads: Load[], { state }: Part, replicas: readonly Node[], leader: number): void => {
    for (const { id, index } of replicas) {
      const load = loads[index] as Load;
      load.replicas++;
      load.leaders += Number(id === leader);
      load.bytes += state.bytes;
      load.bytesPerSecond += state.bytesPerSecond;
    }
  };
  const byReason = new Map(moveReasons.map((reason): [Move["reason"], Move[]] => [reason, []]));
  let bytes = 0;
  for (const part of parts) {
    const move = moveOf(part, options.balance);
    if (move !== null) byReason.get(move.reason)?.push(move);
    bytes += move?.bytes ?? 0;
    add(before, part, part.original, part.state.leader);
    add(after, part, part.replicas, move?.to[0] ?? part.state.leader);
    yield;
  }
  const brokers = nodes.map(
    ({ id, index, broker }): BrokerSpread => ({
      id,
      rack: broker.rack,
      state: !broker.isLive ? "down" : broker.isCordoned ? "cordoned" : "live",
      before: before[index] as Load,
      after: after[index] as Load,
    }),
  );
  return { moves: [...byReason.values()].flat(), bytes, brokers };
}

function moveOf({ state, original, replicas, reason }: Part, elects: boolean): Move | null {
  const { topic, partition, replicas: from, leader, isr } = state;
  const added = replicas.filter((node) => !original.includes(node)).length;
  const isSameSet = added === 0 && replicas.length === original.length;
  const preferred = replicas[0] as Node;
  if (isSameSet && preferred === original[0]) {
    const isElectable = preferred.broker.isLive && isr.includes(preferred.id) && !isReassigning(state);
    if (!elects || leader === preferred.id || !isElectable) return null;
    return { topic, partition, from, to: from, bytes: 0, reason: "leader" };
  }
  const to = replicas.map(({ id }) => id);
  return {
    topic,
    partition,
    from,
    to,
    bytes: added * state.bytes,
    reason: isSameSet ? "leader" : (reason ?? "leader"),
  };
}
