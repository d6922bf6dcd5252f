/** Which files `npm test` runs, which CI adds, and which are left to `npm run test:long`. */
import { dirname, join } from "node:path";
import { PATHS_BY_TIER, type Tier } from "./tier-paths.ts";

const longestFirst = Object.entries(PATHS_BY_TIER)
  .flatMap(([tier, paths]) => paths.map((path) => ({ tier: tier as Tier, path })))
  .sort((a, b) => b.path.length - a.path.length);

/** The first tier that runs the file. CI also runs the quick files, and the long tier all that have a long form. */
export const tierOf = (file: string): Tier => longestFirst.find(({ path }) => file.startsWith(path))?.tier ?? "quick";

/** The code imports base/testing/long.ts or a recording, which the long tier checks, or it is a model's test. */
const DIFFERS_WHEN_LONG = /\/(testing\/long|recording)\.ts"|\blongSeeds\b/;
/** In the long tier, the fixture of these tests turns keep-alive off. */
const WITHOUT_KEEP_ALIVE = "tests/integration/http/";

/** Whether the test file, or a helper that it imports from its own area, does more in the long tier. */
export function hasLongForm(file: string, read: (file: string) => string): boolean {
  if (file.startsWith(WITHOUT_KEEP_ALIVE)) return true;
  const area = /^(compat-tests|tests)\/(?!harness\/)([^/]+\/){1,2}/.exec(file)?.[0];
  const reached = new Set([file]);
  for (const each of reached) {
    const text = read(each);
    if (DIFFERS_WHEN_LONG.test(text)) return true;
    for (const [, path] of text.matchAll(/^(?:import .*|\}) from "(\.[^"]+\.ts)";$/gm)) {
      const helper = join(dirname(each), path as string);
      if (area !== undefined && helper.startsWith(area)) reached.add(helper);
    }
  }
  return false;
}
