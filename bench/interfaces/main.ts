/**
 * `npm run bench -- interfaces [WORD…] [records=N] [package=FOLDER]`: the CPU time of the commands and the HTTP routes,
 * beside kcat's. A word chooses a shape, the rows whose name has it, `requests` or `admin`. `package` measures another
 * build, in the layout of an installed package.
 */
import { join, resolve } from "node:path";
import { startOdradek } from "../../tests/harness/brokers.ts";
import { temporary } from "../../tests/harness/place.ts";
import { deleteTopic } from "../admin.ts";
import { median } from "../clients/main.ts";
import { packageIn } from "../rows/command.ts";
import { gateway } from "../scale/requests.ts";
import { measureAdmin } from "./admin.ts";
import { type Bed, type Pair, pairsOf } from "./records.ts";
import { measureRequests } from "./requests.ts";
import { type Shape, shapes } from "./shapes.ts";

const RECORDS = 1_000_000;
const WARM_UP_RECORDS = 200_000;
/** The code that runs once for a request is compiled only after some thousands of pages. */
const WARM_UP_PASSES = 10;

export async function runInterfacesBench(given: readonly string[], rounds: number): Promise<void> {
  const setting = (name: string): string | undefined =>
    given.find((word) => word.startsWith(`${name}=`))?.slice(name.length + 1);
  const words = given.filter((word) => !word.includes("="));
  const named = shapes.filter(({ name }) => words.includes(name));
  const rowWords = words.filter((word) => !["requests", "admin", ...shapes.map(({ name }) => name)].includes(word));
  const chosen = named.length === 0 && (words.length === 0 || rowWords.length > 0) ? shapes : named;
  const { path: directory, remove } = temporary("bench-interfaces");
  try {
    const installed = resolve(setting("package") ?? packageIn(directory));
    const { settings } = await gateway();
    await using node = await startOdradek({ program: join(installed, "dist", "start.js"), settings });
    const origin = `http://${settings["odradek.http.listener"]}`;
    const odradek = `node ${join(installed, "bin", "odradek.mjs")}`;
    const bed: Bed = { bootstrap: node.bootstrap, origin, pid: node.pid, odradek, directory };
    if (chosen.length > 0) await compare(bed, chosen, rowWords, Number(setting("records") ?? RECORDS), rounds);
    if (words.length === 0 || words.includes("requests")) console.table(await measureRequests(bed));
    if (words.length === 0 || words.includes("admin")) console.table(await measureAdmin(bed, node));
  } finally {
    remove();
  }
}

/** A command starts cold each time, but a node has compiled its code long before most requests. */
async function warmUp(bed: Bed, shape: Shape, isChosen: (pair: Pair) => boolean): Promise<void> {
  const pairs = await pairsOf(bed, shape, WARM_UP_RECORDS / shape.divisor);
  for (const pair of pairs.filter((each) => each.isServed && isChosen(each))) {
    for (let pass = 0; pass < WARM_UP_PASSES; pass++) await pair.ours();
  }
  await deleteTopic(bed.bootstrap, shape.name);
}

/** A round runs each row and then its kcat, unless an earlier row has run the same. The median ratio counts. */
async function compare(
  bed: Bed,
  chosen: readonly Shape[],
  rowWords: readonly string[],
  records: number,
  rounds: number,
): Promise<void> {
  const isChosen = ({ name }: Pair): boolean => rowWords.length === 0 || rowWords.some((word) => name.includes(word));
  const ratios = new Map<string, string[]>();
  for (const shape of chosen) {
    if (shape === chosen[0] || shape.hasSchema) await warmUp(bed, { ...shape, name: `${shape.name}-warm` }, isChosen);
    const pairs = (await pairsOf(bed, shape, Math.ceil(records / shape.divisor))).filter(isChosen);
    const times = new Map<string, { ours: number; kcat: number }[]>();
    for (let round = 0; round < rounds; round++) {
      const peers = new Map<Pair["kcat"], number>();
      for (const pair of pairs) {
        const ours = await pair.ours();
        const kcat = peers.get(pair.kcat) ?? (await pair.kcat());
        peers.set(pair.kcat, kcat);
        times.getOrInsert(pair.name, []).push({ ours, kcat });
      }
    }
    for (const [name, all] of times) {
      const medianOf = (figure: (time: (typeof all)[number]) => number): string => median(all.map(figure)).toFixed(2);
      const ratio = medianOf((time) => time.ours / time.kcat);
      ratios.getOrInsert(name, []).push(ratio);
      const seconds = `${medianOf((time) => time.ours)} s, kcat ${medianOf((time) => time.kcat)} s`;
      console.log(`${shape.title}: ${name}: ${seconds}, ratio ${ratio}`);
    }
    await deleteTopic(bed.bootstrap, shape.name);
  }
  console.log(`\n| CPU time ÷ kcat's | ${chosen.map(({ title }) => title).join(" | ")} |`);
  console.log(`|---|${"--:|".repeat(chosen.length)}`);
  for (const [name, row] of ratios) console.log(`| ${name} | ${row.join(" | ")} |`);
}
