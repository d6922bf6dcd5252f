/**
 * Architecture rules that the linter does not check: the tiers (`tools/tiers.ts`), and which platform APIs only
 * `src/common/runtime/` may use. Runs as a test (`tools/tidy.test.ts`).
 */
import { readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { mayImport } from "./tiers.ts";

/** Names of the world outside: only `src/common/runtime/` may use them, through the ports of base/ports.ts. */
export const bannedOutsideRuntime: readonly RegExp[] = [
  /\bDate\b/,
  /\bperformance\./,
  /\bMath\.random\b/,
  /\bset(Timeout|Interval|Immediate)\b/,
  /\bqueueMicrotask\b/,
  /\bprocess\b[.[]/,
  /\bBun\b[.[]/,
  /\bglobalThis\b/,
  /(from|import|import\(|require\() ?"(node:|bun(:|"))/,
  /(from|import|import\(|require\() ?"(fs|net|tls|dgram|dns|https?|http2|os|timers|worker_threads|child_process|crypto)["/]/,
  /\bcrypto\./,
  /(await|return|void|=|\() ?fetch\(/,
  /\b(WebSocket|EventSource|XMLHttpRequest|BroadcastChannel|SharedArrayBuffer)\b/,
  /\bnew Worker\b/,
  /\bWeakRef\b/,
  /\bFinalizationRegistry\b/,
  /\blocaleCompare\b/,
];

/**
 * Files that may use platform APIs: pure functions (zlib, hashes), code that never runs in the simulator, and the
 * simulator's own way to drain microtasks, which makes a seed deterministic.
 */
const platformAllowed: readonly RegExp[] = [
  /^protocol\/records\/(codecs|processor)\.ts$/,
  /^src\/common\/(http|json|security)\//,
  /^src\/common\/(regex\/java-pattern|numbers\/iso-time)\.ts$/,
  /^src\/common\/schemas\/codec\/(registry-client|typed-values)\.ts$/,
  /^src\/client\/(msk-iam|api\/(logger|platform|tracing|producer\/partitioners|types\/config))\.ts$/,
  /^src\/broker\/(groups\/topic-hash|security\/(delegation-tokens|listener-tls))\.ts$/,
  /^src\/services\/(registry\/(guid|parsing\/jobs)|zookeeper\/(tree\/acl|protocol\/digest-login))\.ts$/,
  /^src\/services\/(apply|backup|doctor|http|ldap|masking|search|trust)\//,
  /^src\/cli\/(container|kafka-scripts|node\/demo|odradek-commands)\//,
  /^src\/cli\/frame\/(?!options\/|(failure|node-settings|running-node|start-arguments|terminal)\.ts)/,
  /^src\/(connect|test-broker)\//,
  // The stores' files, the files that settings name, and the test driver.
  /^src\/streams\/(client-file|platform|settings|test-driver)\.ts$/,
  /^src\/streams\/state\/(disk-database|file-failure|lmdb-database|rocksdb-\w+|state-directory)\.ts$/,
  /^src\/sim\/microtasks\.ts$/,
];

/** Streams also uses `Date` as a type of value, and hashes and compares with Node's pure functions. */
const pureInStreams = /new Date\(text\)|import \{ (createHash|isDeepStrictEqual) \} from "node:\w+"/;

/** The gateway and `apply` call any API under another identity, and metrics and the status read every component. */
const takesPartOfNode = /^src\/services\/(?!http\/|apply\/startup\.ts|metrics\/|status\/node\/)/;

/** The codecs and the handlers of Produce and Fetch. Importing one as a value is the start of another client. */
const produceOrFetch =
  /^(protocol\/generated\/(legacy\/)?(produce|fetch)|src\/broker\/apis\/(00-produce|01-fetch))\.ts$/;

/** The one client, the APIs themselves, replication, Raft and the simulator. */
const mayProduceOrFetch: readonly RegExp[] = [
  /^src\/client\/requests\/(produce|fetch|raw-fetch)\.ts$/,
  /^(protocol|src\/(broker\/(apis|partition|raft)|sim|services\/zookeeper\/quorum))\//,
  /^src\/broker\/internode\/quorum-peers\.ts$/,
  // It only relays the requests that the client builds in the search thread.
  /^src\/services\/search\/thread\/fetch-memory\.ts$/,
];

export const lineColumnsMax = 120;

export interface Finding {
  readonly file: string;
  readonly line: number;
  readonly rule: string;
}

/** The product's source files: neither tests nor generated code. */
export function isProductSource(file: string): boolean {
  return (
    /^(base|protocol|storage|src)\//.test(file) &&
    file.endsWith(".ts") &&
    !file.endsWith(".test.ts") &&
    !file.startsWith("protocol/generated/") &&
    !file.startsWith("protocol/generate/") &&
    !file.includes("/testing/")
  );
}

export function findingsOf(file: string, text: string): Finding[] {
  const findings: Finding[] = [];
  const lines = text.split("\n");
  const report = (line: number, rule: string) => findings.push({ file, line, rule });
  lines.forEach((line, index) => {
    if (widthOf(line) > lineColumnsMax) report(index + 1, `wider than ${lineColumnsMax} columns`);
    if (/\b(FIX{1}ME|X{3}|TO{1}DO)\b/.test(line)) report(index + 1, "unfinished work belongs in an issue");
  });
  if (!isProductSource(file)) return findings;
  if (!/^(\/\*\*|\/\/|#!)/.test(text)) report(1, "no header comment that says what the file is for");
  lines.forEach((line, index) => {
    const code = withoutComment(file.startsWith("src/streams/") ? line.replace(pureInStreams, "") : line);
    for (const banned of bannedIn(file)) if (banned.test(code)) report(index + 1, `names ${banned.source}`);
    if (takesPartOfNode.test(file) && /: Services\b(?!\[)/.test(code)) report(index + 1, "takes all of Services");
    if (onNode.test(file) && ownPause.test(code)) report(index + 1, "pauses outside the scheduler: use base/slices.ts");
  });
  for (const [target, line] of importsOf(file, lines)) {
    if (!mayImport(file, target)) report(line, `may not import ${target}`);
    const isSecondClient = produceOrFetch.test(target) && !mayProduceOrFetch.some((allowed) => allowed.test(file));
    if (isSecondClient && !isTypeImport(lines, line)) report(line, "Produce and Fetch are sent by src/client/requests");
  }
  return findings;
}

/** Work that yields by itself gets a slice of every turn, however many other tasks do the same. */
const ownPause = /\bsleep\([^,]+, 0\)|await new Promise.*\bturnEnd\(/;
const onNode = /^(storage\/(?!log\/group-commit\.ts)|src\/(broker|node|services)\/)(?!.*\.test\.ts$|.*testing\/)/;

/** A text for people is not broken to fit: only what stands around it counts. */
function widthOf(line: string): number {
  return line.length <= lineColumnsMax ? line.length : line.replace(/"[^"]*"|`[^`]*`/g, '""').length;
}

function bannedIn(file: string): readonly RegExp[] {
  if (file.startsWith("src/common/runtime/") || file === "src/main.ts") return [];
  return platformAllowed.some((allowed) => allowed.test(file)) ? [] : bannedOutsideRuntime;
}

function withoutComment(line: string): string {
  if (/^\s*(\*|\/\*|\/\/)/.test(line)) return "";
  return line.replace(/\s\/\/.*$/, "").replace(/(?<!(from|import|import\(|require\() ?)"[^"]*"|`[^`]*`/g, '""');
}

function importsOf(file: string, lines: readonly string[]): [target: string, line: number][] {
  const imports: [string, number][] = [];
  lines.forEach((line, index) => {
    const path = /(?:from|import\() ?"(\.[^"]+)"/.exec(line)?.[1];
    if (path !== undefined) imports.push([relative(".", join(dirname(file), path)), index + 1]);
  });
  return imports;
}

/** Whether the statement that ends in this line is an `import type`. */
function isTypeImport(lines: readonly string[], line: number): boolean {
  const first = lines.slice(0, line).findLast((text) => /\b(import|export)\b/.test(text));
  return first?.startsWith("import type ") === true;
}

export function trackedFiles(): string[] {
  const listing = Bun.spawnSync(["git", "ls-files", "*.ts", "*.tsx", "*.mjs"]).stdout.toString();
  return listing.split("\n").filter((file) => file !== "" && !file.startsWith("protocol/generated/"));
}

export function tidy(files: readonly string[] = trackedFiles()): Finding[] {
  return files.flatMap((file) => findingsOf(file, readFileSync(file, "utf8")));
}

if (import.meta.main) {
  const findings = tidy();
  for (const { file, line, rule } of findings) console.log(`${file}:${line} ${rule}`);
  process.exit(findings.length === 0 ? 0 : 1);
}
