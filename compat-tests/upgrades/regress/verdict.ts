/** Compares the counts of two days, and decides which differences are clearly for the worse. */

/** Of two values, the higher one is clearly higher if it exceeds `factor` times the lower one, plus `slack`. */
interface Measure {
  readonly label: string;
  readonly factor: number;
  readonly slack: number;
  readonly moreIsBetter?: true;
  /** A broken guarantee is never noise, so one round is enough. */
  readonly isGuarantee?: true;
  /** It is compared with zero if the baseline has not finished its day. */
  readonly isHarm?: true;
}

const guarantee = (label: string): Measure => ({ label, factor: 1, slack: 0, isGuarantee: true });

const MEASURES = {
  lost: guarantee("records lost with acks=all"),
  disordered: guarantee("records duplicated or misplaced"),
  undelivered: guarantee("records not delivered to the group"),
  unmirrored: guarantee("records not mirrored"),
  unreplayed: guarantee("records missing in the replay"),
  redelivered: guarantee("records delivered again without a cause"),
  clientErrors: guarantee("clients' errors"),
  unlikeLedger: guarantee("differences from the ledger"),
  unenforced: guarantee("changes of ACLs without effect"),
  unlikeRestored: guarantee("differences after a restore"),
  unlikeFailedOver: guarantee("differences after a failover"),
  unlikeTiered: guarantee("differences in the remote tier"),
  unlikeSink: guarantee("differences in the sink's table"),
  unlikePurge: guarantee("records kept or deleted against the purge"),
  lostKeys: guarantee("keys lost in the compacted topic"),
  deletedEarly: guarantee("records deleted before their time"),
  corrupt: guarantee("files that verify rejects"),
  keptArchive: { label: "records kept in the purged topic", factor: 1, slack: 0, moreIsBetter: true },
  // A tenth of them is beyond the retention time, and may go on a full disk.
  keptVisits: { label: "records kept at the retention time", factor: 1.2, slack: 0, moreIsBetter: true },
  lostWithAcks1: { label: "records lost with acks=1", factor: 3, slack: 5, isHarm: true },
  retained: { label: "memory retained, bytes", factor: 2, slack: 300 },
  // The same noise, divided by fewer requests.
  retainedByLogin: { label: "memory retained with TLS and SCRAM, bytes", factor: 2, slack: 2_000 },
  freeSpace: { label: "least free space, MiB", factor: 2, slack: 0, moreIsBetter: true },
  written: { label: "written, MiB", factor: 1.3, slack: 20 },
  diskPages: { label: "written in disk pages, MiB", factor: 1.5, slack: 30 },
  replicated: { label: "replicated, MiB", factor: 1.2, slack: 5 },
  leaderElections: { label: "leader elections", factor: 2, slack: 10 },
  controllerElections: { label: "controller elections", factor: 2, slack: 3 },
  memory: { label: "memory of the largest node, MiB", factor: 1.3, slack: 40 },
  cpu: { label: "CPU time, s", factor: 1.5, slack: 3 },
  longestTurn: { label: "longest turn, CPU ms", factor: 3, slack: 100 },
  // It shows a recurring stall, and not a single garbage collection.
  thirdTurn: { label: "third longest turn, CPU ms", factor: 2, slack: 20 },
} satisfies Record<string, Measure>;

export type MeasureName = keyof typeof MEASURES;
export type Counts = Partial<Record<MeasureName, number>>;

export interface DayResult {
  /** By step, and under "day" for the whole. A step that did not finish has none. */
  readonly counts: Record<string, Counts>;
  /** The texts of the findings and errors. */
  readonly notes: string[];
  /** The kinds of doctor's problems and of logged errors. */
  kinds?: string[];
  failure: string | null;
}

export type PairedDays = readonly [baseline: DayResult, candidate: DayResult];

export interface ComparedRow {
  readonly step: string;
  readonly measure: MeasureName;
  /** Of each round in which both sides have the count. */
  readonly pairs: readonly (readonly [baseline: number, candidate: number])[];
  readonly verdict: "WORSE" | "unconfirmed" | "better" | "";
}

function verdictOf(
  { factor, slack, moreIsBetter, isGuarantee }: Measure,
  pairs: ComparedRow["pairs"],
): ComparedRow["verdict"] {
  const isWorse = (value: number, other: number): boolean =>
    moreIsBetter ? other > value * factor + slack : value > other * factor + slack;
  const worse = pairs.filter(([baseline, candidate]) => isWorse(candidate, isGuarantee ? 0 : baseline)).length;
  if (worse > 0) return isGuarantee || worse === pairs.length ? "WORSE" : "unconfirmed";
  return pairs.every(([baseline, candidate]) => isWorse(baseline, candidate)) ? "better" : "";
}

export function compareRounds(rounds: readonly PairedDays[]): ComparedRow[] {
  const steps = new Set(rounds.flat().flatMap(({ counts }) => Object.keys(counts)));
  return [...steps].flatMap((step) =>
    (Object.keys(MEASURES) as MeasureName[]).flatMap((measure) => {
      const definition: Measure = MEASURES[measure];
      const pairs = rounds.flatMap(([baseline, candidate]): [number, number][] => {
        // The guarantees hold for the candidate even if the baseline has not finished its day.
        const before =
          baseline.counts[step]?.[measure] ?? (definition.isGuarantee || definition.isHarm ? 0 : undefined);
        const after = candidate.counts[step]?.[measure];
        // The least free space of a part of the day says nothing about that of a whole day.
        if (measure === "freeSpace" && baseline.failure !== null) return [];
        if (before === undefined || after === undefined) return [];
        if (![before, after].every(Number.isFinite)) throw new Error(`Step ${step} has no valid count of ${measure}`);
        return [[before, after]];
      });
      return pairs.length === 0 ? [] : [{ step, measure, pairs, verdict: verdictOf(definition, pairs) }];
    }),
  );
}

/** Empty if the candidate passes. A day that it does not finish counts even if the baseline has failed too. */
export function regressionsIn(rounds: readonly PairedDays[]): string[] {
  const worse = compareRounds(rounds).filter(({ verdict }) => verdict === "WORSE");
  const failures = rounds.flatMap(([, { failure }]) => (failure === null ? [] : [`failed in ${failure}`]));
  const known = new Set(rounds.flatMap(([{ kinds = [] }]) => kinds));
  const added = rounds.flatMap(([, { kinds = [] }]) => kinds).filter((kind) => !known.has(kind));
  // A failed assertion is never noise.
  const lasting = added.filter(
    (kind) => /assert/i.test(kind) || rounds.every(([, { kinds }]) => kinds?.includes(kind)),
  );
  return [
    ...worse.map(({ step, measure }) => `${step}: ${MEASURES[measure].label}`),
    ...new Set([...lasting.map((kind) => `new: ${kind}`), ...failures]),
  ];
}

/** The steps whose costs have no comparison, because the baseline has failed before their end in every round. */
export function uncomparedSteps(rounds: readonly PairedDays[]): string[] {
  const steps = new Set(rounds.flatMap(([, { counts }]) => Object.keys(counts)));
  return [...steps].filter((step) => rounds.every(([{ counts }]) => counts[step] === undefined));
}

export function comparisonTable(rounds: readonly PairedDays[], names: readonly [string, string]): string {
  const rows = compareRounds(rounds).map(({ step, measure, pairs, verdict }) => {
    const values = [0, 1].map((side) => pairs.map((pair) => Math.round(pair[side])).join(", "));
    return [step, MEASURES[measure].label, ...values, verdict];
  });
  const cells = [["step", "count", ...names, ""], ...rows];
  const widths = cells[0].map((_, column) => Math.max(...cells.map((row) => row[column].length)));
  const pad = (cell: string, column: number): string =>
    column === 2 || column === 3 ? cell.padStart(widths[column]) : cell.padEnd(widths[column]);
  const notes = names.flatMap((name, side) =>
    rounds.flatMap(({ [side]: { failure, notes } }) => [
      ...(failure === null ? [] : [`${name} failed, so its further steps are not compared, in ${failure}`]),
      ...notes.map((note) => `${name}: ${note}`),
    ]),
  );
  return [...cells.map((row) => row.map(pad).join("  ").trimEnd()), ...new Set(notes)].join("\n");
}
