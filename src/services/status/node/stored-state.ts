/**
 * Silences, backup schedules, sent notifications and the notices of stopped nodes. Each is one cluster-wide setting, so
 * it outlives every node.
 */
import { murmur2 } from "../../../../protocol/partitioner.ts";
import { STATUS_STATE_PREFIX } from "../../../broker/config/rows/own.ts";
import type { Announcement } from "../notifications/announcements.ts";
import type { BackupSchedule, Silence } from "../verdict/application-facts.ts";
import type { StopNotice } from "../verdict/facts.ts";

/** The name follows `STATUS_STATE_PREFIX`. Null deletes the entry. */
export type StateChange = readonly [name: string, json: string | null];

interface StoredKinds {
  readonly silence: Silence;
  /** The id has the principal, so that no user can report another's backup as done. */
  readonly backup: BackupSchedule & { readonly id: string };
  readonly sent: Announcement;
  readonly stopped: StopNotice;
}

/** An administrator can write any text under these names, so an entry counts only with these fields. */
const requiredFields: Readonly<Record<keyof StoredKinds, Readonly<Record<string, "string" | "number">>>> = {
  silence: { id: "string", untilMs: "number" },
  backup: { id: "string", location: "string", intervalMs: "number", timeMs: "number" },
  sent: { id: "string", code: "string", severity: "string", message: "string" },
  stopped: { nodeId: "number", timeMs: "number" },
};

export interface StateSettings {
  /** All cluster-wide settings. */
  read(): ReadonlyMap<string, string>;
  /** Resolves when `read` has the changes. @throws KafkaError */
  write(changes: readonly StateChange[]): Promise<void>;
}

const encoder = new TextEncoder();
const hashOf = (text: string): string => (murmur2(encoder.encode(text)) >>> 0).toString(16).padStart(8, "0");

export function stateChange<Kind extends keyof StoredKinds>(
  kind: Kind,
  id: string,
  entry: StoredKinds[Kind] | null,
): StateChange {
  return [`${kind}.${hashOf(id)}${hashOf(`.${id}`)}`, entry && JSON.stringify(entry)];
}

export class StoredState {
  readonly #settings: StateSettings;

  constructor(settings: StateSettings) {
    this.#settings = settings;
  }

  list<Kind extends keyof StoredKinds>(kind: Kind): StoredKinds[Kind][] {
    const prefix = `${STATUS_STATE_PREFIX}${kind}.`;
    return [...this.#settings.read()].flatMap(([name, text]) => {
      try {
        const entry = name.startsWith(prefix) ? JSON.parse(text) : null;
        return Object.entries(requiredFields[kind]).every(([field, type]) => typeof entry?.[field] === type)
          ? entry
          : [];
      } catch {
        return [];
      }
    });
  }

  /** By id. @throws KafkaError */
  change<Kind extends keyof StoredKinds>(
    kind: Kind,
    entries: Iterable<readonly [string, StoredKinds[Kind] | null]>,
  ): Promise<void> {
    return this.#settings.write(Array.from(new Map(entries), ([id, entry]) => stateChange(kind, id, entry)));
  }
}
