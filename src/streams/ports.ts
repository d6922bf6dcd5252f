/** All that an instance can do to the world. `platform.ts` implements it on a machine, and the simulator with a seed. */
import type { ClientPorts } from "../client/client.ts";
import type { Settings } from "./settings.ts";
import type { Database } from "./state/database.ts";

/** In place of a task id, for the files of global tables. */
export const GLOBAL_TASK = "global";

/** The part of `state.dir` that one instance has locked. */
export interface StoreFiles {
  /** Survives a restart, so that the new process aborts the open transaction of the old one at once. */
  readonly processId: string;
  database(task: string, store: string): Database;
  /** Without a store: whether the task has its folder. */
  hasFile(task: string, store?: string): boolean;
  /** The ids of the tasks that have files. */
  tasks(): string[];
  /** Deletes the stores of other tasks than these that have not been written for so long. */
  deleteUnused(inUse: ReadonlySet<string>, ageMs: number): void;
  release(): Promise<void>;
}

export interface StreamsPorts extends ClientPorts {
  /** For keys and certificates. */
  readFile(path: string): Uint8Array;
  /** @throws StreamsError */
  lockStoreFiles(settings: Settings, warn: (message: string) => void): Promise<StoreFiles>;
  /** Deletes the application's stores, except those that an instance has locked. @throws StreamsError */
  deleteStoreFiles(settings: Settings): Promise<void>;
}
