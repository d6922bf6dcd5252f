/** `odradek init` keeps the data of a single node that ran without security, such as that of `npm start`. */
import { cpSync, existsSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { basename, dirname } from "node:path";
import { messageOf } from "../../../../base/message-of.ts";
import { CONFIG_POINTER_FILE } from "../../../../storage/files/own-files.ts";
import { LOCK_FILE } from "../../../../storage/log-dir/log-dir.ts";
import { makeDurableDirectory } from "../../../broker/identity/format.ts";
import { META_PROPERTIES_FILE } from "../../../broker/identity/meta-properties.ts";
import { readStoredMetadata } from "../../../broker/identity/repair/metadata-files.ts";
import { hasTieredTopics, isStateTopic } from "../../../broker/metadata/state-topics.ts";
import { TIERED_HINT } from "../../../services/trust/admission.ts";
import { readIfPresent, syncPath } from "../../../services/trust/files.ts";
import type { ToolContext } from "../../frame/context.ts";
import { SECOND_DIRECTORY } from "../../frame/local-defaults.ts";
import { CommandFailed } from "../../frame/tool.ts";
import { readingFiles } from "../controllers/node-files.ts";
import { dataIn } from "./checks.ts";
import { checkDisksKept } from "./kept-disks.ts";
import { hasTieredStorage, type NodeLayout } from "./layout.ts";

export interface EarlierNode {
  readonly clusterId: string;
  readonly nodeId: number;
  readonly topics: number;
}

const directoryOfStart = (context: ToolContext): string => {
  const exists = (path: string): boolean => existsSync(context.path(path));
  return context.path(exists(SECOND_DIRECTORY) && !exists(`data/${META_PROPERTIES_FILE}`) ? SECOND_DIRECTORY : "data");
};

/** Where earlier data would be: in the data directory, or in ./data while that one is empty. */
export function earlierDirectory(context: ToolContext, { dataDir }: NodeLayout): string {
  const ofStart = directoryOfStart(context);
  const isAnotherNode = context.given.includes("data-dir") && existsSync(`${ofStart}/${CONFIG_POINTER_FILE}`);
  if (isAnotherNode || !existsSync(`${ofStart}/${META_PROPERTIES_FILE}`)) return dataDir;
  if (ofStart === dataDir || dataIn(context, dataDir) === null) return ofStart;
  context.warn(`Using ${dataDir}, which has data already. What was written to ${ofStart} since a copy is not in it.`);
  return dataDir;
}

/** Null for an empty directory. @throws CommandFailed if the data cannot be adopted */
export function earlierNodeIn(context: ToolContext, layout: NodeLayout, directory: string): EarlierNode | null {
  const found = dataIn(context, directory);
  if (found === null) return null;
  const refuse = (reason: string): never => {
    const remedy =
      directory === directoryOfStart(context) ? "run this in another directory" : "choose another --data-dir";
    throw new CommandFailed(`Cannot adopt ${directory}: ${reason} For a new cluster, ${remedy}.`);
  };
  const owner = readIfPresent(`${directory}/${CONFIG_POINTER_FILE}`)?.trim();
  if (owner !== undefined && existsSync(owner)) refuse(`it is set up already, with --config-dir ${dirname(owner)}.`);
  const { clusterId, nodeId } = found;
  const { image, voters } = readingFiles(() => readStoredMetadata(context.io.ports.disk, directory));
  // The only voter of a secured cluster has no other way back after it has lost its key.
  const brokers = owner === undefined ? image.brokers.values() : [];
  if ([...brokers, ...(voters ?? [])].some(({ id }) => id !== nodeId)) {
    refuse("its cluster has other nodes.");
  }
  if (voters?.length !== 1) {
    refuse(
      "its quorum is static. Start it, and run odradek features upgrade --feature kraft.version=1. That cannot be undone.",
    );
  }
  checkDisksKept(context, layout, { nodeId, directory, image });
  if (hasTieredTopics(image) && !hasTieredStorage(layout)) refuse(`it has tiered topics. ${TIERED_HINT}`);
  const topics = [...image.topicsByName.keys()].filter((topic) => !isStateTopic(image, topic)).length;
  return { clusterId, nodeId, topics };
}

/** The copy appears under its name only when all of it is on disk. The original stays. @throws CommandFailed */
export async function copyData({ io }: ToolContext, from: string, to: string): Promise<void> {
  const isMountPoint = existsSync(to) && statSync(to).dev !== statSync(dirname(to)).dev;
  const partial = isMountPoint ? `${to}/partial` : `${to}.partial`;
  try {
    await makeDurableDirectory(io.ports.disk, dirname(to));
    rmSync(partial, { recursive: true, force: true });
    // Closing the lock file would release this process's lock on it.
    const filter = (path: string): boolean => basename(path) !== LOCK_FILE;
    cpSync(`${from}/`, partial, { recursive: true, preserveTimestamps: true, filter });
    for (const name of [...readdirSync(partial, { recursive: true }), "."]) await syncPath(`${partial}/${name}`);
    if (isMountPoint) await moveUp(partial);
    else renameSync(partial, to);
    await syncPath(dirname(to));
  } catch (cause) {
    rmSync(partial, { recursive: true, force: true });
    const remedy = `To use the data where it is, add --data-dir ${from}.`;
    throw new CommandFailed(`Cannot copy ${from} to ${to}: ${messageOf(cause)}. ${remedy}`, { cause });
  }
}

/** A rename cannot replace a mount point. meta.properties comes last, so that no node starts on a part of the data. */
async function moveUp(partial: string): Promise<void> {
  const others = readdirSync(partial).filter((name) => name !== META_PROPERTIES_FILE);
  for (const names of [others, [META_PROPERTIES_FILE]]) {
    for (const name of names) renameSync(`${partial}/${name}`, `${dirname(partial)}/${name}`);
    await syncPath(dirname(partial));
  }
  rmSync(partial, { recursive: true });
}
