/**
 * Runs model tests. A model generates a history (a setup and a list of steps, as plain data) from a seed, applies it to
 * the real code, and throws if the result is wrong. A failing history is shrunk, and the error says how to replay it.
 *
 *     const queue: Model<{ capacity: number }, Step> = {
 *       generate: (dice) => ({
 *         setup: { capacity: dice.between(1, 4) },
 *         steps: stepsOf<Step>(dice, 40, [
 *           [3, () => ({ kind: "push", value: dice.below(100) })],
 *           [1, () => ({ kind: "restart" })],
 *         ]),
 *       }),
 *       async run({ setup, steps }, { count, defer }) { ... },
 *     };
 *     modelTest("the queue loses nothing", queue, { seeds: 10, longSeeds: 500 });
 *
 * `MODEL_SEEDS=500` runs seeds 1 to 500, and `MODEL_SEEDS=501-600` a range. `MODEL_SEED=17` runs one seed, and
 * `MODEL_STEPS=0,4,7` only those of its steps. `MODEL_SHRINK_SECONDS` limits shrinking; 0 turns it off.
 */
import { test } from "bun:test";
import { inspect } from "node:util";
import { Dice } from "./dice.ts";
import { seedCount } from "./long.ts";
import { shrink } from "./shrink.ts";

/** Plain data, which `structuredClone` can copy: bigints and byte arrays are allowed, functions are not. */
export interface History<Setup, Step> {
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

export interface RunContext {
  readonly seed: number;
  /** For choices that are not in the history, such as latencies. Each run of a seed gets the same stream. */
  readonly dice: Dice;
  /** Aborted when the run has ended or timed out. */
  readonly signal: AbortSignal;
  /** Counts an event, such as "restored after a kill", to show that the histories reach the cases that matter. */
  count(event: string): void;
  /** Registers a cleanup. Cleanups run in reverse order, also after a failure or a timeout. */
  defer(cleanup: () => unknown): void;
}

export interface Model<Setup, Step> {
  /** Must depend on `dice` alone. */
  generate(dice: Dice): History<Setup, Step>;
  /**
   * Starts from a fresh state, and throws if the code and the model disagree. Shrinking removes arbitrary steps, so
   * skip a step that no longer applies, such as a write to a table that was never created.
   */
  run(history: History<Setup, Step>, context: RunContext): Promise<void> | void;
}

export interface ModelOptions {
  /** How many seeds an ordinary test run takes, starting at 1. */
  readonly seeds: number;
  /** How many seeds `npm run test:long` takes. */
  readonly longSeeds?: number;
  /** The time after which one history counts as hung. The default is two minutes. */
  readonly timeoutMs?: number;
  /** The time after which shrinking stops and reports what it has. The default is one minute. */
  readonly shrinkMs?: number;
  /** Events that some history must `count`. Not checked when the environment selects the seeds. */
  readonly mustReach?: readonly string[];
  /** Replaces `process.env`. */
  readonly env?: Readonly<Record<string, string | undefined>>;
}

export interface ModelReport {
  readonly histories: number;
  readonly counts: Readonly<Record<string, number>>;
}

/** Thrown for the first seed that fails. Its `cause` is the error of the shrunk history. */
export class ModelFailure extends Error {
  readonly seed: number;
  readonly history: History<unknown, unknown>;

  constructor(seed: number, history: History<unknown, unknown>, stepIndexes: readonly number[], cause: unknown) {
    const literal = inspect(history, { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: 116 });
    const replay = `MODEL_SEED=${seed} MODEL_STEPS=${stepIndexes.join(",") || "none"}`;
    super(`Seed ${seed} failed: ${textOf(cause)}\n\n${literal}\n\nTo replay it, run this test with ${replay}`, {
      cause,
    });
    this.name = "ModelFailure";
    this.seed = seed;
    this.history = history;
  }
}

class HistoryTimeout extends Error {}

const DEFAULT_TIMEOUT_MS = 120_000;
const DEFAULT_SHRINK_MS = 60_000;
const PROGRESS_INTERVAL_MS = 30_000;

/** For `test()` around `checkModel`, which has its own time limit for each history. */
export const NO_TEST_TIMEOUT = 2 ** 31 - 1;

/** Generates `length` steps. Each comes from one of the functions, chosen in proportion to its weight. */
export function stepsOf<Step>(
  dice: Dice,
  length: number,
  choices: readonly (readonly [weight: number, make: () => Step])[],
): Step[] {
  return Array.from({ length }, () => dice.weighted(choices)());
}

/** Declares a test that runs the model's seeds. */
export function modelTest<Setup, Step>(name: string, model: Model<Setup, Step>, options: ModelOptions): void {
  const selected = selectedSeeds(options.env ?? process.env);
  // `npm run seeds` finds a file's seeded tests by the seed in their names.
  const title = selected === null ? name : `${name} (from seed ${selected[0]})`;
  test(title, async () => void (await checkModel(model, options)), NO_TEST_TIMEOUT);
}

/**
 * The seeds of a model that has no list of steps, for `test.each` with "seed %d" in its name. `MODEL_SEED` and
 * `MODEL_SEEDS` replace them.
 */
export function seedsOf(count: number, from: number = 1): number[] {
  const [first, last] = selectedSeeds(process.env) ?? [from, from + count - 1];
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}

/** Runs the seeds one after the other, and throws a `ModelFailure` for the first that fails. */
export async function checkModel<Setup, Step>(model: Model<Setup, Step>, options: ModelOptions): Promise<ModelReport> {
  const env = options.env ?? process.env;
  const selected = selectedSeeds(env);
  const [first, last] = selected ?? [1, seedCount(options.seeds, options.longSeeds ?? options.seeds)];
  const counts: Record<string, number> = {};
  let reportedAt = performance.now();
  for (let seed = first; seed <= last; seed++) {
    await checkSeed(model, seed, counts, { ...options, env });
    if (selected !== null && (seed === last || performance.now() - reportedAt > PROGRESS_INTERVAL_MS)) {
      if (options.env === undefined) console.log(`Seeds ${first} to ${seed} passed. ${JSON.stringify(counts)}`);
      reportedAt = performance.now();
    }
  }
  const missed = selected === null ? (options.mustReach ?? []).filter((event) => !Object.hasOwn(counts, event)) : [];
  if (missed.length > 0) throw new Error(`No history of seeds ${first} to ${last} reached: ${missed.join(", ")}`);
  return { histories: last - first + 1, counts };
}

/** Runs one history, such as a shrunk one that was copied from a failure into a regression test. */
export async function runHistory<Setup, Step>(
  model: Model<Setup, Step>,
  history: History<Setup, Step>,
  options: { readonly seed?: number; readonly timeoutMs?: number | undefined; counts?: Record<string, number> } = {},
): Promise<void> {
  const { seed = 1, timeoutMs = DEFAULT_TIMEOUT_MS, counts = {} } = options;
  const ended = new AbortController();
  const cleanups: (() => unknown)[] = [];
  const context: RunContext = {
    seed,
    dice: new Dice(seed, "run"),
    signal: ended.signal,
    count: (event) => {
      counts[event] = (counts[event] ?? 0) + 1;
    },
    defer: (cleanup) => void cleanups.push(cleanup),
  };
  const errors: unknown[] = [];
  const attempt = (what: string, work: () => unknown) =>
    withTimeout(what, timeoutMs, work).catch((error) => errors.push(error));
  await attempt("The history", () => model.run(structuredClone(history), context));
  ended.abort();
  for (const cleanup of cleanups.reverse()) await attempt("A cleanup", cleanup);
  if (errors.length > 0) throw errors[0];
}

async function checkSeed<Setup, Step>(
  model: Model<Setup, Step>,
  seed: number,
  counts: Record<string, number>,
  { env = {}, timeoutMs, shrinkMs = DEFAULT_SHRINK_MS }: ModelOptions,
): Promise<void> {
  const { setup, steps } = model.generate(new Dice(seed, "history"));
  const historyOf = (indexes: readonly number[]) => ({ setup, steps: indexes.map((index) => steps[index] as Step) });
  const failureOf = (indexes: readonly number[], counts: Record<string, number>) =>
    runHistory(model, historyOf(indexes), { seed, timeoutMs, counts }).then(
      () => null,
      (error: unknown) => ({ error }),
    );
  const shrinkSeconds = env.MODEL_SHRINK_SECONDS;
  const budgetMs = shrinkSeconds ? wholeNumber("MODEL_SHRINK_SECONDS", shrinkSeconds) * 1000 : shrinkMs;
  let indexes = selectedSteps(env, steps.length);
  const failure = await failureOf(indexes, counts);
  if (failure === null) return;
  let { error } = failure;
  // A hung history may still be running, and would disturb the next one.
  let deadline = error instanceof HistoryTimeout || env.MODEL_STEPS ? 0 : performance.now() + budgetMs;
  indexes = await shrink(indexes, async (kept) => {
    if (performance.now() >= deadline) return false;
    const next = await failureOf(kept, {});
    if (next?.error instanceof HistoryTimeout) deadline = 0;
    if (next === null || kindOf(next.error) !== kindOf(error)) return false;
    error = next.error;
    return true;
  });
  throw new ModelFailure(seed, historyOf(indexes), indexes, error);
}

async function withTimeout(what: string, timeoutMs: number, work: () => unknown): Promise<void> {
  const timeout = Promise.withResolvers<never>();
  const timer = setTimeout(
    () => timeout.reject(new HistoryTimeout(`${what} did not end in ${timeoutMs} ms`)),
    timeoutMs,
  );
  try {
    await Promise.race([work(), timeout.promise]);
  } finally {
    clearTimeout(timer);
  }
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : inspect(error);
}

/**
 * Shrinking must not wander from one failure to another. Two errors count as the same failure if their messages are
 * equal up to the first colon or line break, apart from numbers. So put details after a colon.
 */
function kindOf(error: unknown): string {
  return (textOf(error).split(/[:\n]/)[0] as string).replace(/-?\d+/g, "0");
}

function selectedSeeds(env: NonNullable<ModelOptions["env"]>): readonly [first: number, last: number] | null {
  if (env.MODEL_SEED) return [wholeNumber("MODEL_SEED", env.MODEL_SEED), Number(env.MODEL_SEED)];
  if (env.MODEL_STEPS) throw new Error("MODEL_STEPS needs MODEL_SEED");
  if (!env.MODEL_SEEDS) return null;
  const [, first = "1", last] = /^(?:(\d+)-)?(\d+)$/.exec(env.MODEL_SEEDS) ?? [];
  if (last === undefined || Number(last) < Number(first)) {
    throw new Error(`MODEL_SEEDS must be a count such as 500 or a range such as 501-600, not "${env.MODEL_SEEDS}"`);
  }
  return [Number(first), Number(last)];
}

function selectedSteps(env: NonNullable<ModelOptions["env"]>, length: number): readonly number[] {
  if (!env.MODEL_STEPS) return Array.from({ length }, (_, index) => index);
  if (env.MODEL_STEPS === "none") return [];
  const indexes = env.MODEL_STEPS.split(",").map((text) => wholeNumber("Each of MODEL_STEPS", text));
  const beyond = indexes.find((index) => index >= length);
  if (beyond !== undefined) throw new Error(`MODEL_STEPS names step ${beyond}, but the history has ${length} steps`);
  return indexes;
}

function wholeNumber(name: string, text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new Error(`${name} must be a whole number, not "${text}"`);
  return Number(text);
}
