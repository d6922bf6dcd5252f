/** Adds the paused partitions to the warning and the tables that a sink task reports itself. */
import { LASTING_PAUSE_MS } from "../../../../protocol/own/pause-mark.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { TaskContext } from "../../api/connector.ts";
import type { Rejection } from "../../api/pauses.ts";
import type { SinkRecord } from "../../api/records.ts";
import type { TableState } from "../../api/table-state.ts";

export interface ShownPause {
  readonly record: SinkRecord;
  readonly rejection: Rejection;
  readonly sinceMs: number;
}

const EXPLAINED_MAX = 5;

export const remedyOf = ({ remedy, isWait }: Rejection): string =>
  isWait ? remedy : `errors.tolerance=all would skip this record and all later bad ones. To keep it: ${remedy}`;

function reasonOf({ record: { origin }, rejection }: ShownPause): string {
  const place = `offset ${origin.offset} of ${partitionName(origin)}`;
  return `is paused at ${place}, and all later records of that partition wait. ${rejection.cause.replace(/\.$/, "")}`;
}

export function describePause(pause: ShownPause): string {
  const { copy } = pause.rejection;
  return `${copy ? `Table ${copy.table}` : "The sink"} ${reasonOf(pause)}. ${remedyOf(pause.rejection)}`;
}

export class PauseStatus {
  readonly #context: TaskContext;
  #pauses: readonly ShownPause[] = [];
  /** What a pause has spoiled, of a task that cannot list it. It stands for as long as the task runs. */
  #spoiled: string | null = null;
  #ownWarning: { readonly message: string | null; readonly isStalled: boolean } = { message: null, isStalled: false };
  /** Null until there are tables to report, because a sink without tables has no metrics about them. */
  #ownTables: readonly TableState[] | null = null;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  readonly setWarning: TaskContext["setWarning"] = (message, options) => {
    this.#ownWarning = { message, isStalled: message !== null && options?.isStalled === true };
    this.#publishWarning();
  };

  readonly setTables = (tables: readonly TableState[]): void => {
    this.#ownTables = tables;
    this.#publishTables();
  };

  setPauses(pauses: readonly ShownPause[]): void {
    this.#pauses = pauses.toSorted((a, b) => a.sinceMs - b.sinceMs);
    if (pauses.some(({ rejection }) => rejection.copy !== undefined)) this.#ownTables ??= [];
    this.#publishWarning();
    this.#publishTables();
  }

  setSpoiled(message: string): void {
    this.#spoiled = message;
    this.#publishWarning();
  }

  #publishWarning(): void {
    const [pauses, own] = [this.#pauses, this.#ownWarning];
    const more = pauses.length - EXPLAINED_MAX;
    const parts = [
      ...pauses.slice(0, EXPLAINED_MAX).map(describePause),
      more > 0 ? `${more} more partitions are paused` : null,
      this.#spoiled,
      own.message,
    ].filter((part) => part !== null);
    const isLasting = Date.now() - (pauses[0]?.sinceMs ?? Infinity) >= LASTING_PAUSE_MS;
    this.#context.setWarning(parts.length === 0 ? null : parts.join("\n"), { isStalled: own.isStalled || isLasting });
  }

  #publishTables(): void {
    if (this.#ownTables === null) return;
    const paused = new Map<string, TableState>();
    for (const pause of this.#pauses) {
      const { copy } = pause.rejection;
      if (copy === undefined || paused.has(copy.table)) continue;
      const [reason, remedy] = [`it ${reasonOf(pause)}`, remedyOf(pause.rejection)];
      paused.set(copy.table, { ...copy, state: "incomplete", reason, remedy });
    }
    this.#context.setTables?.([...paused.values(), ...this.#ownTables.filter(({ table }) => !paused.has(table))]);
  }
}
