/** CI runs one instance of each check; `npm run test:long` repeats them with more seeds and longer loops. */
export const isLong: boolean = process.env.ODRADEK_TEST_LONG === "true";

/** How many seeds a test runs. `npm run test:long -- --more-seeds FACTOR` multiplies `long`. */
export function seedCount(short: number, long: number): number {
  return isLong ? long * Number(process.env.ODRADEK_TEST_SEED_FACTOR ?? 1) : short;
}

/** Ends the name of a test or suite that is skipped unless `isLong`, so that `npm test` can count them. */
export const LONG_ONLY = "[long only]";

type Declare = (name: string, body: (...row: never[]) => unknown, timeoutMs?: number) => void;

/** `test` or `describe` of bun:test, also after a `skipIf`. */
interface Declarer extends Declare {
  skipIf(condition: boolean): Declarer;
  each(rows: readonly unknown[]): Declare;
}

/** Declares a test or suite that only the long run has: `longOnly(test)("name", () => …)`. */
export function longOnly(declarer: Declarer): Declare {
  return (name, ...rest) => declarer.skipIf(!isLong)(`${name} ${LONG_ONLY}`, ...rest);
}

/** Like `test.each` or `describe.each`. Every run has the rows in `always`; other runs than the long one skip `long`. */
export function eachCase(
  declarer: Declarer,
  { always, long }: { always: readonly unknown[]; long: readonly unknown[] },
): Declare {
  return (name, ...rest) => {
    declarer.each(always)(name, ...rest);
    declarer.skipIf(!isLong).each(long)(`${name} ${LONG_ONLY}`, ...rest);
  };
}
