/** The znodes and directories of a stopped ZooKeeper-mode broker, in memory. */
import type { Disk } from "../../../../../base/ports.ts";
import { MemoryDisk } from "../../../../../base/testing/memory-disk.ts";
import { ZooKeeperError } from "../../../../services/zookeeper/protocol/errors.ts";
import type { Requester } from "../../../../services/zookeeper/protocol/messages.ts";
import { settingsHost } from "../../../frame/node-settings.ts";
import { type ImportInput, type ImportPlan, planImport } from "../plan.ts";
import { readZnodes } from "../znodes.ts";

export const CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg";

/** Serves JSON values by path, or no data for null, and fails on any request that is not a read. */
export function zooKeeperOf(tree: Readonly<Record<string, unknown>>): Requester {
  const respond = async (op: string, { path }: { path: string }): Promise<unknown> => {
    if (op === "sync") return { path };
    const below = Object.keys(tree).filter((each) => each.startsWith(`${path}/`));
    const children = [...new Set(below.map((each) => each.slice(path.length + 1).split("/")[0]))];
    const value = tree[path];
    if (value instanceof Error) throw value;
    if (value === undefined && children.length === 0) throw new ZooKeeperError("NONODE");
    if (op === "getChildren") return { children };
    if (op !== "getData") throw new Error(`${op} is not a read`);
    const data = value === undefined || value === null ? null : Buffer.from(JSON.stringify(value));
    return { data, stat: { czxid: 1, version: typeof value === "number" ? value : 3, numChildren: children.length } };
  };
  return respond as Requester;
}

export const diskOf = (files: Readonly<Record<string, string>>): MemoryDisk =>
  MemoryDisk.holding(Object.entries(files).map(([path, text]) => [path, new TextEncoder().encode(text)]));

export async function planOn(
  disk: Disk,
  tree: Readonly<Record<string, unknown>>,
  { paths = ["/a"], ...more }: Partial<ImportInput> = {},
  settings: Readonly<Record<string, string>> = {},
): Promise<ImportPlan> {
  const input: ImportInput = {
    host: settingsHost(disk, "/", {}),
    hostName: "machine",
    isContainer: false,
    settings: new Map(Object.entries({ "zookeeper.connect": "zk", "log.dirs": paths.join(), ...settings })),
    overrides: [],
    paths,
    controllers: null,
    ...more,
  };
  return planImport(input, await readZnodes(zooKeeperOf({ "/cluster/id": { id: CLUSTER_ID }, ...tree }), ""));
}
