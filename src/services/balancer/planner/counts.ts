/** Brings the number of replicas on each broker within one of even: for each topic, and then in total. */
import type { Steps } from "../../../../base/slices.ts";
import type { MoveReason } from "../results.ts";
import {
  type Holdings,
  handOver,
  heldBy,
  holdingsOf,
  type Layout,
  type Node,
  outsideLane,
  type Part,
} from "./layout.ts";

/** A move is chosen among this many replicas that could make it. */
const CANDIDATES_MAX = 16;
/** And among this many, if it can bring a replica into the lane of the others. */
const LANE_CANDIDATES_MAX = 1_024;

/** Whether two of the nodes differ by more than one. */
export function isUneven(nodes: readonly Node[], counts: Int32Array): boolean {
  let least = Infinity;
  let most = 0;
  for (const { index } of nodes) {
    least = Math.min(least, counts[index] as number);
    most = Math.max(most, counts[index] as number);
  }
  return most - least > 1;
}

/** Returns whether any replica moved. */
export function* spreadTopics(layout: Layout): Steps<boolean> {
  let hasMoved = false;
  for (const topic of layout.topics) {
    yield;
    if (topic.parts.length === 1) continue;
    const counts = layout.replicas.ofAll(topic);
    if (!isUneven(layout.open, counts)) continue;
    if (yield* evenOutCounts(layout, topic.parts, counts, "topic-spread", () => true)) hasMoved = true;
  }
  return hasMoved;
}

/** Moves only replicas whose topic stays as even as it is. Returns whether any moved. */
export function* spreadTotals(layout: Layout): Steps<boolean> {
  const { replicas, open, parts } = layout;
  if (!isUneven(open, replicas.totals)) return false;
  const keepsTopic = ({ topic }: Part, from: Node, to: Node): boolean =>
    replicas.of(topic, from) > replicas.of(topic, to);
  return yield* evenOutCounts(layout, parts, replicas.totals.slice(), "replica-count", keepsTopic);
}

function* evenOutCounts(
  layout: Layout,
  parts: readonly Part[],
  counts: Int32Array,
  reason: MoveReason,
  isAllowed: (part: Part, from: Node, to: Node) => boolean,
): Steps<boolean> {
  const uneven = (yield* layout.domains(parts)).filter((nodes) => isUneven(nodes, counts));
  if (uneven.length === 0) return false;
  const holdings = yield* holdingsOf(parts, (part) => part.replicas);
  const meanBytes = parts.reduce((sum, { bytes }) => sum + bytes, 0) / parts.length;
  let hasMoved = false;
  for (const nodes of uneven) {
    if (yield* levelAmong(layout, nodes, { holdings, meanBytes, counts, reason, isAllowed })) hasMoved = true;
  }
  return hasMoved;
}

interface Levelling {
  readonly holdings: Holdings;
  readonly meanBytes: number;
  readonly counts: Int32Array;
  readonly reason: MoveReason;
  isAllowed(part: Part, from: Node, to: Node): boolean;
}

/** Moves a replica from the fullest node to the emptiest that can take one, until no such pair differs by two. */
function* levelAmong(layout: Layout, open: readonly Node[], levelling: Levelling): Steps<boolean> {
  const { holdings, meanBytes, counts, reason, isAllowed } = levelling;
  const { replicas } = layout;
  const compare = (a: Node, b: Node): number =>
    (counts[a.index] as number) - (counts[b.index] as number) ||
    replicas.total(a) - replicas.total(b) ||
    layout.load(a) - layout.load(b);
  const sources = new Set(open.filter((node) => holdings.has(node)));
  const blocked = new Map<Node, Set<Node>>();
  let hasMoved = false;
  while (sources.size > 0 && isUneven(open, counts)) {
    yield;
    let from: Node | undefined;
    for (const node of sources) if (from === undefined || compare(node, from) > 0) from = node;
    if (from === undefined) break;
    const most = (counts[from.index] as number) - 2;
    const tried = blocked.get(from);
    let to: Node | undefined;
    for (const node of open) {
      if ((counts[node.index] as number) > most || (to !== undefined && compare(node, to) >= 0)) continue;
      if (tried?.has(node) !== true) to = node;
    }
    if (to === undefined) {
      sources.delete(from);
      continue;
    }
    const [source, target] = [from, to];
    const part = choose(layout, holdings, from, to, meanBytes, (each) => isAllowed(each, source, target));
    if (part === undefined) {
      const own = blocked.getOrInsertComputed(from, () => new Set()).add(to);
      if (isRackClosed(holdings, from, to)) for (const node of open) if (node.rack === to.rack) own.add(node);
      continue;
    }
    layout.move(part, from, to, reason);
    handOver(holdings, part, from, to);
    (counts[from.index] as number)--;
    (counts[to.index] as number)++;
    hasMoved = true;
  }
  return hasMoved;
}

/** Prefers a move that copies nothing more, and then a replica of average size, so that bytes follow the counts. */
function choose(
  layout: Layout,
  holdings: Holdings,
  from: Node,
  to: Node,
  meanBytes: number,
  isAllowed: (part: Part) => boolean,
): Part | undefined {
  const held = heldBy(holdings, from);
  if (layout.hasLanes && from.lane !== to.lane) return bestForLane(layout, held, from, to, isAllowed);
  let found: Part | undefined;
  let candidates = 0;
  for (let index = held.length - 1; index >= 0 && candidates < CANDIDATES_MAX; index--) {
    const part = held[index] as Part;
    if (!layout.canMove(part, from, to) || !isAllowed(part)) continue;
    if (!part.original.includes(from) || part.original.includes(to)) return part;
    const distance = ({ bytes }: Part): number => Math.abs(bytes - meanBytes);
    if (found === undefined || distance(part) < distance(found)) found = part;
    candidates++;
  }
  return found;
}

/** A partition with replicas in the lane of `to`; or else one that is whole in its lane, whose others can follow. */
function bestForLane(
  layout: Layout,
  held: readonly Part[],
  from: Node,
  to: Node,
  isAllowed: (part: Part) => boolean,
): Part | undefined {
  let found: Part | undefined;
  let foundScore = -Infinity;
  for (let index = held.length - 1, seen = 0; index >= 0 && seen < LANE_CANDIDATES_MAX; index--) {
    const part = held[index] as Part;
    if (!layout.canMove(part, from, to) || !isAllowed(part)) continue;
    const { replicas } = part;
    const joined = replicas.length - outsideLane(replicas, to);
    const score = joined > 0 ? joined : -outsideLane(replicas, from);
    if (score > foundScore) [found, foundScore] = [part, score];
    if (joined === replicas.length - 1) break;
    seen++;
  }
  return found;
}

/** Every partition of `from` has its only replica of that rack there, and another in the rack of `to`. */
function isRackClosed(holdings: Holdings, from: Node, to: Node): boolean {
  return heldBy(holdings, from).every(
    ({ replicas }) =>
      replicas.some((node) => node !== from && node.rack === to.rack) &&
      !replicas.some((node) => node !== from && (node.rack === from.rack || node.machine === from.machine)),
  );
}
