/**
 * What a repair must remember across a restart (ADR 78), in the file `odradek.repair.TOPICID-N` of the log directory.
 * Apache Kafka and earlier releases ignore it. The names of the directories show how far the repair has come.
 */
import { readCheckedJson, writeCheckedJson } from "../files/checked-json.ts";
import { REPAIR_MANIFEST_PREFIX } from "../files/own-files.ts";
import { removeFile } from "../files/remove-tree.ts";
import { fileNames } from "../log/interrupted-work.ts";
import type { LogDirectoryOptions } from "./log-dir-options.ts";

export interface RepairManifest {
  readonly id: string;
  /** Why the former log is replaced. "interrupted" if that is unknown. */
  readonly cause: "corruption" | "compaction" | "request" | "interrupted";
  /** The leader may lack committed records, as after an unclean election. Only an operator deletes the former files. */
  readonly keepsFiles: boolean;
  /** The log had failed to load when the only other candidate was elected, so the two were never compared. */
  readonly missedElection: boolean;
  /** The former files have a batch that the leader could not read. */
  readonly suppliedBatch: boolean;
}

export interface FoundManifest {
  readonly topicId: string;
  readonly partition: number;
  readonly manifest: RepairManifest | "missing" | "corrupt";
}

const NAME = /^odradek\.repair\.([0-9a-f]+)-(\d+)$/;

export class RepairManifests {
  /** Those that startup has found, and no repair has taken yet. */
  found: readonly FoundManifest[] = [];
  private readonly options: LogDirectoryOptions;

  constructor(options: LogDirectoryOptions) {
    this.options = options;
  }

  load(): void {
    const { disk, path } = this.options;
    this.found = fileNames(disk, path).flatMap((name) => {
      const [, id, partition] = NAME.exec(name) ?? [];
      if (id === undefined) return [];
      const manifest = readCheckedJson<RepairManifest>(disk, `${path}/${name}`);
      return { topicId: Buffer.from(id, "hex").toString("base64url"), partition: Number(partition), manifest };
    });
  }

  take(topicId: string, partition: number): FoundManifest["manifest"] | undefined {
    const taken = this.found.find((each) => each.topicId === topicId && each.partition === partition);
    this.found = this.found.filter((each) => each !== taken);
    return taken?.manifest;
  }

  store(topicId: string, partition: number, manifest: RepairManifest): Promise<void> {
    return writeCheckedJson(this.options.disk, this.pathOf(topicId, partition), manifest);
  }

  /** Not fsynced: startup ends a repair of which only the manifest is left. */
  remove(topicId: string, partition: number): void {
    removeFile(this.options.disk, this.pathOf(topicId, partition));
  }

  private pathOf(topicId: string, partition: number): string {
    const id = Buffer.from(topicId, "base64url").toString("hex");
    return `${this.options.path}/${REPAIR_MANIFEST_PREFIX}${id}-${partition}`;
  }
}
