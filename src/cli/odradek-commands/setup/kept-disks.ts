/**
 * `init` and `join` write a new server.properties for a node that has data. If that left out a disk, the node would
 * keep the disk's partitions offline. This check says so before anything is changed.
 */
import { LOST_DIRECTORIES_SETTING, lostDirectoryIds } from "../../../broker/config/lost-directories.ts";
import { readMetaProperties } from "../../../broker/identity/meta-properties.ts";
import type { MetadataImage } from "../../../broker/metadata/image.ts";
import { nodeIdAt } from "../../../common/config/machines.ts";
import type { ToolContext } from "../../frame/context.ts";
import { directoryAt, indexesOf } from "../../frame/machine-nodes.ts";
import { CommandFailed } from "../../frame/tool.ts";
import { readingFiles } from "../controllers/node-files.ts";
import { logDirsOf, type NodeLayout } from "./layout.ts";

interface StoredNode {
  readonly nodeId: number;
  /** Where its metadata is now. `init` may yet copy that to the data directory. */
  readonly directory: string;
  readonly image: MetadataImage;
  /** The cluster decides on a further node that has no data, as it does on a first one. */
  readonly isReplacement?: boolean;
}

const directoryIdIn = ({ io }: ToolContext, path: string): string | null =>
  readingFiles(() => readMetaProperties(io.ports.disk, path))?.directoryId ?? null;

/** The ids in the further nodes' data directories, as far as the machine has those. */
export function furtherDirectoryIds(context: ToolContext, { nodes, dataDir }: NodeLayout): string[] {
  const further = indexesOf(nodes).slice(1);
  return further.flatMap((index) => directoryIdIn(context, directoryAt(dataDir, index)) ?? []);
}

/** Checks the first node, and each further one of its machine. @throws CommandFailed */
export function checkDisksKept(
  context: ToolContext,
  layout: NodeLayout,
  { nodeId, directory, image, isReplacement }: StoredNode,
): void {
  const lost = lostDirectoryIds(new Map(layout.overrides).get(LOST_DIRECTORIES_SETTING) ?? "");
  const missingAt = (index: number, paths: readonly string[]): string[] => {
    const registered = image.brokers.get(nodeIdAt(nodeId, index))?.directories ?? [];
    if (isReplacement && directoryIdIn(context, paths[0] as string) === null) return [];
    // The first node's only directory is the one that has been read.
    if (index === 0 && registered.length < 2) return [];
    const named = paths.map((path) => directoryIdIn(context, path));
    return registered.filter((id) => !named.includes(id) && !lost.includes(id));
  };
  const furtherPaths = (index: number): string[] => logDirsOf(layout).map((path) => directoryAt(path, index));
  const missing = indexesOf(layout.nodes).map((index) =>
    missingAt(index, index === 0 ? [directory, ...logDirsOf(layout).slice(1)] : furtherPaths(index)),
  );
  const index = missing.findIndex(({ length }) => length > 0);
  if (index < 0) return;
  const ids = `directory.id ${missing[index]?.join(" and ")}`;
  const problem =
    index === 0
      ? `Node ${nodeId} has other log directories, whose meta.properties have ${ids}. Mount their disks, and name ` +
        `them with --override log.dirs=${layout.dataDir},OTHER.`
      : `Node ${nodeIdAt(nodeId, index)} has log directories whose meta.properties have ${ids}, but they are not in ` +
        `${furtherPaths(index).join(" or ")}. Put them back, or mount their disks.`;
  throw new CommandFailed(
    `${problem} If they are lost for good, give up their records with --override ` +
      `${LOST_DIRECTORIES_SETTING}=${[...lost, ...(missing[index] ?? [])]}.`,
  );
}
