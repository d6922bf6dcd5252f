/** The moves that safety demands: draining, the replication factor, separate hosts and racks, and full disks. */
import type { Steps } from "../../../../base/slices.ts";
import { firstNames } from "../../../../base/text.ts";
import { isReassigning } from "../cluster/access.ts";
import type { MoveReason } from "../results.ts";
import {
  best,
  heldBy,
  holdingsOf,
  type Layout,
  type Node,
  outsideLane,
  overlap,
  type Part,
  SHARED_HOST,
} from "./layout.ts";

/** A partition needs more brokers than can hold a replica. That is usually so for many topics at once. */
interface Shortage {
  readonly factor: number;
  readonly usable: number;
}

export interface Obstacles {
  /** By topic: the first reason why one of its partitions cannot move. */
  readonly problems: Map<string, string | Shortage>;
  deferred: number;
}

/** The topics with the same shortage share a sentence. */
export function problemTexts({ problems }: Obstacles): string[] {
  const shortages = [...problems].flatMap(([topic, each]) => (typeof each === "string" ? [] : { topic, ...each }));
  const texts = Array.from(Map.groupBy(shortages, ({ factor, usable }) => `${factor} ${usable}`).values(), (same) => {
    const { factor, usable } = same[0] as Shortage;
    const names = firstNames(same.map(({ topic }) => topic));
    const subject = same.length === 1 ? `Topic ${names} needs` : `Topics ${names} need`;
    return `${subject} ${factor} replicas, but only ${usable} of the brokers can hold one. First add a broker.`;
  });
  return [...texts, ...problems.values().filter((each) => typeof each === "string")];
}

/** Changes a partition completely or not at all. */
export function* evacuateAndResize(layout: Layout): Steps<Obstacles> {
  const obstacles: Obstacles = { problems: new Map(), deferred: 0 };
  const { evacuate, factors, keptBroker } = layout.options;
  for (const part of layout.parts) {
    yield;
    const { state, topic, original } = part;
    const factor = factors.get(topic.name) ?? original.length;
    const isResized = factor !== original.length || (factors.has(topic.name) && isReassigning(state));
    if (!isResized && !state.replicas.some((id) => evacuate.includes(id))) continue;
    if (isReassigning(state)) {
      obstacles.deferred++;
      continue;
    }
    const problem = rebuild(layout, part, factor, isResized ? "replication-factor" : "drain");
    if (problem === null) part.isMovable = part.replicas.every(({ id, isOpen }) => isOpen && id !== keptBroker);
    else {
      restore(layout, part);
      obstacles.problems.getOrInsert(topic.name, problem);
    }
  }
  return obstacles;
}

/** Returns why it is not possible. A cordoned broker loses its replica too, because no target may name it. */
function rebuild(layout: Layout, part: Part, factor: number, reason: MoveReason): string | Shortage | null {
  const { state, topic, replicas } = part;
  if (state.leader < 0) return `${topic.name}-${state.partition} is offline, so there is no replica to copy from.`;
  const mustGo = (node: Node): boolean => node.isLeaving || node.broker.isCordoned === true;
  const isBehind = ({ id }: Node): boolean => !state.isr.includes(id);
  const isKept = ({ id }: Node): boolean => id === layout.options.keptBroker;
  while (replicas.length > factor) {
    const surplus = best(
      replicas.toReversed(),
      (a, b) =>
        Number(mustGo(b)) - Number(mustGo(a)) ||
        Number(isBehind(b)) - Number(isBehind(a)) ||
        Number(isKept(a)) - Number(isKept(b)) ||
        overlap(replicas, b, b) - overlap(replicas, a, a) ||
        byFullness(layout, part, b, a),
    );
    layout.move(part, surplus as Node, null, reason);
  }
  const vacancies = [...replicas.filter(mustGo), ...Array.from({ length: factor - replicas.length }, () => null)];
  const free = layout.open.length - replicas.filter(({ isOpen }) => isOpen).length;
  if (free < vacancies.length) return { factor, usable: factor - vacancies.length + free };
  for (const from of vacancies) {
    const staying = replicas.filter((node) => !mustGo(node));
    const to = destination(layout, part, staying, (node) => layout.hasRoom(part, from, node, true));
    if (to === undefined) return `No broker has the disk space for a replica of ${topic.name}-${state.partition}.`;
    const worseBy = overlap(staying, to, null) - (from === null ? 0 : overlap(staying, from, null));
    const better = worseBy > 0 ? betterButDown(layout, part, staying, to) : undefined;
    if (better !== undefined) {
      const remedy = reason === "drain" ? "drain it too" : "remove it";
      return `Topic ${topic.name} needs broker ${better.id} to spread its replicas, which is down: start it, or ${remedy}.`;
    }
    if (from?.isRegistered && worseBy > SHARED_HOST / 2)
      return `Topic ${topic.name} has ${factor} replicas, and two would share a machine. Add a machine first.`;
    layout.move(part, from, to, reason);
  }
  return null;
}

/** A broker that is only restarting must not cost a partition its spread over racks and hosts. */
function betterButDown({ nodes }: Layout, part: Part, staying: readonly Node[], to: Node): Node | undefined {
  return nodes.find(
    (node) =>
      !(node.broker.isLive || node.broker.isCordoned || node.isLeaving || !node.isRegistered) &&
      !part.replicas.includes(node) &&
      overlap(staying, node, null) < overlap(staying, to, null),
  );
}

function restore(layout: Layout, part: Part): void {
  for (const node of [...part.replicas]) layout.move(part, node, null, "drain");
  for (const node of part.original) layout.move(part, null, node, "drain");
  part.reason = null;
}

function byFullness(layout: Layout, { topic }: Part, a: Node, b: Node): number {
  const { replicas } = layout;
  return (
    replicas.of(topic, a) - replicas.of(topic, b) ||
    replicas.total(a) - replicas.total(b) ||
    layout.load(a) - layout.load(b)
  );
}

/**
 * The open node that overlaps least with `staying`; then one that stays below the disk limit; then one in their lane;
 * then the emptiest.
 */
function destination(
  layout: Layout,
  part: Part,
  staying: readonly Node[],
  isAllowed: (node: Node) => boolean,
): Node | undefined {
  let found: Node | undefined;
  let foundCost = Infinity;
  for (const node of layout.open) {
    const safety = 2 * overlap(staying, node, null) + Number(!layout.hasRoom(part, null, node, false));
    const cost = safety + (layout.hasEqualLanes ? outsideLane(staying, node) / (staying.length + 1) : 0);
    if (cost > foundCost || part.replicas.includes(node)) continue;
    if (cost === foundCost && byFullness(layout, part, node, found as Node) >= 0) continue;
    if (!isAllowed(node)) continue;
    found = node;
    foundCost = cost;
  }
  return found;
}

/** Moves replicas that share a host or a rack, where the cluster has a better place. Returns whether any moved. */
export function* separate(layout: Layout): Steps<boolean> {
  const leastOverlap = new Map<number, number>();
  let hasMoved = false;
  for (const part of layout.parts) {
    yield;
    const { replicas, isMovable } = part;
    if (!isMovable) continue;
    const least = leastOverlap.getOrInsertComputed(replicas.length, (factor) => idealOverlap(layout.open, factor));
    while (totalOverlap(replicas) > least && separateOne(layout, part)) hasMoved = true;
  }
  return hasMoved;
}

function separateOne(layout: Layout, part: Part): boolean {
  const { replicas } = part;
  const worstFirst = replicas
    .toReversed()
    .sort((a, b) => overlap(replicas, b, b) - overlap(replicas, a, a) || byFullness(layout, part, b, a));
  for (const from of worstFirst) {
    const staying = replicas.filter((node) => node !== from);
    const before = overlap(staying, from, null);
    const isBetter = (node: Node): boolean =>
      overlap(staying, node, null) < before && layout.hasRoom(part, from, node, true);
    const to = destination(layout, part, staying, isBetter);
    if (to === undefined) continue;
    layout.move(part, from, to, before - overlap(staying, to, null) > SHARED_HOST / 2 ? "host" : "rack");
    return true;
  }
  return false;
}

function totalOverlap(replicas: readonly Node[]): number {
  let sum = 0;
  for (const node of replicas) sum += overlap(replicas, node, node);
  return sum;
}

/** That of the best assignment. Most partitions have it already, which saves looking for a better place. */
function idealOverlap(nodes: readonly Node[], factor: number): number {
  const chosen: Node[] = [];
  while (chosen.length < factor) {
    const left = nodes.filter((node) => !chosen.includes(node));
    chosen.push(best(left, (a, b) => overlap(chosen, a, null) - overlap(chosen, b, null)) as Node);
  }
  return totalOverlap(chosen);
}

/** Moves the largest replicas off each disk that is above the limit. Returns whether any moved. */
export function* relieveDisks(layout: Layout): Steps<boolean> {
  const isFull = ({ disk }: Node): boolean =>
    disk !== null && disk.usedBytes > (disk.totalBytes * layout.options.diskPercentMax) / 100;
  const full = layout.open.filter(isFull);
  if (full.length === 0 || full.length === layout.open.length) return false;
  const holdings = yield* holdingsOf(layout.parts, ({ replicas }) => replicas);
  let hasMoved = false;
  for (const from of full) {
    const largestFirst = heldBy(holdings, from).sort((a, b) => b.bytes - a.bytes);
    for (const part of largestFirst) {
      if (!isFull(from) || part.bytes === 0) break;
      yield;
      const staying = part.replicas.filter((node) => node !== from);
      const to = destination(
        layout,
        part,
        staying,
        (node) => node.disk !== from.disk && !node.broker.isSilent && layout.canMove(part, from, node),
      );
      if (to === undefined) continue;
      layout.move(part, from, to, "disk");
      hasMoved = true;
    }
  }
  return hasMoved;
}
