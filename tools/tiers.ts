/** Which folder may import which. ARCHITECTURE.md lists the same tiers; `tools/tidy.ts` checks every import. */

/** From the bottom up. A file imports from its own folder and from the rows before its own. */
export const TIERS: readonly (readonly string[])[] = [
  ["base", "package.json", "bin/locate.cjs"],
  ["protocol"],
  ["src/common"],
  ["src/client"],
  ["storage"],
  ["src/broker"],
  ["src/services"],
  ["src/node"],
  ["src/streams", "src/connect"],
  ["src/cli"],
  ["src/test-broker"],
  ["src/lib", "src/sim"],
  ["src/main.ts"],
];

/** The folders of `src/broker/`, by the same rule. */
export const BROKER_ORDER: readonly (readonly string[])[] = [
  ["config", "raft"],
  ["metadata"],
  ["coordinator", "identity", "partition", "quota", "security", "telemetry"],
  ["lifecycle", "share", "tiered", "txn"],
  ["groups"],
  ["apis"],
  ["internode", "server"],
].map((row) => row.map((folder) => `src/broker/${folder}`));

/** The entries of `storage/`, by the same rule. */
export const STORAGE_ORDER: readonly (readonly string[])[] = [
  ["files", "settings.ts"],
  ["segment"],
  ["producer-state", "journal"],
  ["log"],
  ["log-dir"],
  ["compaction", "verify"],
  ["repair"],
  ["index.ts"],
].map((row) => row.map((folder) => `storage/${folder}`));

/** The entries of `src/cli/`, by the same rule. */
export const CLI_ORDER: readonly (readonly string[])[] = [
  ["frame"],
  ["container"],
  ["offline"],
  ["kafka-scripts"],
  ["node", "odradek-commands"],
  ["arguments.ts", "command-groups.ts", "command-list.ts"],
  ["run-command.ts"],
].map((row) => row.map((folder) => `src/cli/${folder}`));

/** Folders that import less than their tier allows: all that each may import besides itself. The first match counts. */
const NARROWER: readonly (readonly [folder: string, imports: readonly string[]])[] = [
  ["storage", ["base", "protocol/bytes", "protocol/records", "protocol/errors", "protocol/own/extension"]],
  // Raft's core is pure; only its driver knows of files and requests.
  ["src/broker/raft/driver", ["base", "protocol", "storage", "src/broker/raft"]],
  ["src/broker/raft", ["base"]],
  // These run in users' processes, and load nothing of a broker.
  ["src/connect/api", []],
  ["src/connect", ["base", "package.json", "protocol", "src/common", "src/client"]],
  ["src/streams", ["base", "protocol", "src/common", "src/client"]],
  ["src/test-broker/kit", ["bin/locate.cjs", "src/common"]],
];

function isIn(path: string, folder: string): boolean {
  return path === folder || path === `${folder}.ts` || path.startsWith(`${folder}/`);
}

/** False for a path that no row names: a new folder needs a place in the order. */
function follows(order: readonly (readonly string[])[], file: string, target: string): boolean {
  const own = order.flat().find((folder) => isIn(file, folder));
  if (own === undefined) return false;
  const before = order.slice(
    0,
    order.findIndex((row) => row.includes(own)),
  );
  return [own, ...before.flat()].some((folder) => isIn(target, folder));
}

/** Both paths are relative to the root. */
export function mayImport(file: string, target: string): boolean {
  if (isIn(file, "storage") && isIn(target, "storage")) return follows(STORAGE_ORDER, file, target);
  if (isIn(file, "src/cli") && isIn(target, "src/cli")) return follows(CLI_ORDER, file, target);
  const narrower = NARROWER.find(([folder]) => isIn(file, folder));
  if (narrower !== undefined) return narrower.flat().some((folder) => isIn(target, folder));
  // The HTTP service serves the console's built files.
  if (target === "console/build.ts") return isIn(file, "src/services/http");
  return follows(isIn(file, "src/broker") && isIn(target, "src/broker") ? BROKER_ORDER : TIERS, file, target);
}
