/** What a worker concludes from its comparisons of one table, and when it asks for a repair (ADR 77). No I/O. */
import * as v from "valibot";
import type { TableComparison, TableState } from "../api/table-state.ts";
import { rereadRemedy } from "../connectors/sink-support/table-states.ts";
import type { TableResult } from "./compare.ts";

/** In a row, without an equal copy in between. */
export const REPAIRS_MAX = 2;
/** A row that switches between two values can look wrong in one round by chance, but hardly in so many. */
const CONFIRMING_ROUNDS = 4;
const ROUNDS_MAX = 10;
const DETAIL_CHARACTERS_MAX = 300;

/** The outcome of a table's last comparison. It is flat, because it is stored like a source's offset. */
export const findingSchema = v.object({
  /** The source's topics, with spaces between them. */
  topics: v.string(),
  result: v.picklist(["equal", "partial", "differs"]),
  detail: v.nullable(v.string()),
  comparedMs: v.number(),
  equalMs: v.nullable(v.number()),
  /** The snapshots that the worker has asked for since the table last had no difference. */
  repairs: v.number(),
  /** What a difference needs: the snapshot that was just asked for, or the user. */
  repair: v.nullable(v.picklist(["requested", "exhausted", "manual", "keyless", "skipping"])),
  /** The source's requests for snapshots of the table at that time. */
  requests: v.string(),
});

export type Finding = v.InferOutput<typeof findingSchema>;
export type Remedy = "auto" | "manual" | "keyless" | "skipping";
export type Verdict = Pick<Finding, "result" | "detail">;

/**
 * Null if another round is needed. The sink has caught up between each two rounds, so a row that differs although its
 * copy stands still is wrong, and not late. The detail has no keys or values: they may be secret.
 */
export function verdictOf(rounds: readonly TableResult[]): Verdict | null {
  const last = rounds.at(-1) as TableResult;
  const unsettled = ({ differingCount, busyCount }: TableResult): number => differingCount + busyCount;
  const verdict = (result: Verdict["result"], detail: string): Verdict => ({
    result,
    detail: detail.slice(0, DETAIL_CHARACTERS_MAX),
  });
  if (unsettled(last) === 0) {
    const omitted = last.lossyColumns.filter(({ isCompared }) => !isCompared).map(({ name }) => name);
    return omitted.length === 0
      ? { result: "equal", detail: null }
      : verdict("partial", `not compared: ${omitted.join(", ")}`);
  }
  const hasRoundsLeft = rounds.length < ROUNDS_MAX;
  if (last.lastingCount === 0) {
    if (hasRoundsLeft && unsettled(rounds.at(-2) ?? last) > unsettled(last)) return null;
    return verdict("partial", `${unsettled(last)} of its rows kept changing, and could not be compared`);
  }
  if (hasRoundsLeft && rounds.at(-CONFIRMING_ROUNDS)?.lastingCount !== last.lastingCount) return null;
  if (!last.exists) return verdict("differs", "a comparison with the source has found no such table");
  const rows = last.lastingCount === 1 ? "1 row that differs" : `${last.lastingCount} rows that differ`;
  return verdict("differs", `a comparison has found ${rows} from the source, which has ${last.sourceRows}`);
}

export function nextFinding(
  before: Finding | undefined,
  found: Verdict & Pick<Finding, "topics" | "comparedMs" | "requests">,
  remedy: Remedy,
): Finding {
  const equalMs = found.result === "equal" ? found.comparedMs : (before?.equalMs ?? null);
  if (found.result !== "differs") return { ...found, equalMs, repairs: 0, repair: null };
  const repairs = before?.repairs ?? 0;
  if (remedy === "auto" && repairs < REPAIRS_MAX)
    return { ...found, equalMs, repairs: repairs + 1, repair: "requested" };
  return { ...found, equalMs, repairs, repair: remedy === "auto" ? "exhausted" : remedy };
}

/** A table that differs is also compared after each request for its snapshot, whether the worker's or the user's. */
export function isDue(finding: Finding | undefined, requests: string, nowMs: number, intervalMs: number): boolean {
  if (finding === undefined || Math.abs(nowMs - finding.comparedMs) >= intervalMs) return true;
  return finding.result === "differs" && (finding.repair === "requested" || finding.requests !== requests);
}

export function comparisonOf(table: string, finding: Finding | undefined, delay: string | undefined): TableComparison {
  const { result = "never", comparedMs = null, equalMs = null, detail = null } = finding ?? {};
  return { table, result, compared_at: comparedMs, equal_at: equalMs, detail: delay ?? detail };
}

/** Null unless the table differs. */
export function stateOf(table: string, { topics, detail, repair, repairs }: Finding): TableState | null {
  if (repair === null) return null;
  const remedies = {
    requested: "The worker has asked the source for a snapshot, and will compare the table again",
    exhausted: rereadRemedy(
      topics,
      `${repairs} snapshots have not helped. Find the rows with odradek compare, remove the cause`,
    ),
    manual: rereadRemedy(topics),
    skipping: rereadRemedy(topics, "Remove the cause that the source reports"),
    keyless: rereadRemedy(topics, "Give the source table a primary key"),
  };
  return {
    table,
    topic: topics.split(" ")[0] as string,
    state: "incomplete",
    reason: detail ?? "",
    remedy: remedies[repair],
  };
}
