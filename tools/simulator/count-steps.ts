/**
 * Prints the longest turns of a simulated node of the given size as JSON. The node's source is loaded with a counter in
 * every loop and array method, so no code has to report its own work.
 *
 *     node tools/run.mjs tools/simulator/count-steps.ts 300
 */
import { readFileSync } from "node:fs";
import { join, relative } from "node:path";

const root = join(import.meta.dir, "../..");
const counted = new RegExp(`^${RegExp.escape(root)}/(base|protocol|storage|src/(broker|node|services))/.*\\.ts$`);
const FILES_MAX = 4_096;
const METHODS = ["map", "flatMap", "filter", "forEach", "reduce", "sort", "toSorted"];

/** Every slice and step is this much smaller than in production, so that a small node fills them. */
const SCALE = 16;
const sliceSizes =
  /(const (?:SLICE_STEPS|SMALL_COUNT|LARGE_ARRAY_LENGTH|FEW_DIFFERENCES|\w+_PER_(?:STEP|SLICE)|\w+PerSlice) = )(\d+);/g;

const files: string[] = [];
/** By file. */
const steps = new Float64Array(FILES_MAX);
Object.assign(globalThis, { countedSteps: steps });

type Collection = Record<string, (...args: unknown[]) => unknown> & { length?: number; size?: number };
for (const method of METHODS) {
  function value(this: Collection, file: number, ...args: unknown[]): unknown {
    steps[file] = (steps[file] as number) + (this.length ?? this.size ?? 0);
    return this[method]?.(...args);
  }
  Object.defineProperty(Object.prototype, `counted_${method}`, { value });
}

/** The transpiler prints the head of each loop on a line of its own. */
const transpiler = new Bun.Transpiler({ loader: "ts" });
Bun.plugin({
  name: "count steps",
  setup(build) {
    build.onLoad({ filter: counted }, ({ path }) => {
      const file = files.push(relative(root, path)) - 1;
      const count = `++countedSteps[${file}]`;
      const contents = transpiler
        .transformSync(readFileSync(path, "utf8"))
        .replace(sliceSizes, (_, name, size) => `${name}${Math.ceil(Number(size) / SCALE)};`)
        .replace(/^ *(for|while) \(.*\) \{$/gm, `$& ${count};`)
        .replace(/^ *(for|while) \(.*\)$/gm, `$& if (!${count}); else`)
        .replace(new RegExp(`\\.(${METHODS.join("|")})\\(`, "g"), `.counted_$1(${file}, `);
      return { contents, loader: "js" };
    });
  },
});

const { longestTurns } = await import("../../src/sim/turns/longest-turns.ts");
const turns = longestTurns(Number(process.argv[2]), () => {
  let [sum, busiest, most] = [0, 0, 0];
  for (let file = 0; file < files.length; file++) {
    sum += steps[file] as number;
    const isGeneral = /^(base|protocol)/.test(files[file] as string);
    if (!isGeneral && (steps[file] as number) > most) [busiest, most] = [file, steps[file] as number];
  }
  steps.fill(0, 0, files.length);
  return { steps: sum, busiestFile: files[busiest] as string };
});
console.log(JSON.stringify(turns, null, 1));
