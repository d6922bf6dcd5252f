/**
 * Log directories are loaded when the metadata is known and before anybody acts on it: recovery needs the settings of
 * topics, and partitions need their logs.
 */

import { allFinished } from "../../base/cleanup.ts";
import type { Logger } from "../../base/ports.ts";
import { resolveDuplicateLogs } from "../../storage/log-dir/duplicate-logs.ts";
import type { LogDirectory } from "../../storage/log-dir/log-dir.ts";

export class DirectoryLoading {
  private readonly directories: readonly LogDirectory[];
  private readonly logger: Logger;
  private readonly loaded = Promise.withResolvers<void>();
  private begun = false;
  private ended = false;

  constructor(directories: readonly LogDirectory[], logger: Logger) {
    this.directories = directories;
    this.logger = logger;
  }

  /** Rejects where the content of a directory must fail the startup. */
  get done(): Promise<void> {
    return this.loaded.promise;
  }

  /** Never settles where the start has failed. */
  get ready(): Promise<void> {
    return this.done.catch(() => new Promise<void>(() => {}));
  }

  /** Resolves when no load is running. */
  async idle(): Promise<void> {
    if (this.begun) await Promise.allSettled([this.done]);
  }

  /** Called with the first image; later metadata listeners wait for the result. */
  begin(): Promise<void> | undefined {
    if (this.ended) return undefined;
    if (!this.begun) {
      this.begun = true;
      this.load().then(() => {
        this.ended = true;
        this.loaded.resolve();
      }, this.loaded.reject);
    }
    return this.ready;
  }

  private async load(): Promise<void> {
    await allFinished(this.directories.map((directory) => directory.load()));
    await resolveDuplicateLogs(this.directories, this.logger);
    for (const { path, offline } of this.directories) {
      if (offline === null) this.logger.debug(`Loaded log directory ${path}`);
    }
  }
}
