/** Adds what the stream lacks: the descriptions of its tables, and the large values of moved rows. */
import { setTimeout as sleep } from "node:timers/promises";
import { guardTopics } from "../change-capture/names.ts";
import type { TableFilter } from "../change-capture/table-filter.ts";
import { LACKS_LARGE_VALUES, type TableStates } from "../change-capture/table-states.ts";
import { isTransient, sqlState } from "../postgres/connection.ts";
import type { Describe } from "./change-reader.ts";
import { commitStateOf, describeRelation, hasColumnsOf, loadTypes, type Query, type Table } from "./events/catalog.ts";
import type { Events, Row, TableEvents } from "./events/changes.ts";
import { newLabelTest } from "./events/description.ts";
import type { MigrationWatch } from "./migration-watch.ts";
import { type MovedRowParts, MovedRows } from "./moved-rows.ts";
import { capturedTables } from "./publication.ts";
import type { ReplicationStream } from "./replication-stream.ts";
import type { Config } from "./settings.ts";
import { LOCK_NOT_AVAILABLE } from "./snapshot.ts";

/** A catalog query can reach its time limit while it waits for a long ALTER TABLE. */
export const QUERY_CANCELED = "57014";
const COMMIT_POLL_MS = 20;

export class StreamedTables {
  private readonly config: Config;
  private readonly query: Query;
  private readonly filter: TableFilter;
  private readonly signal: AbortSignal;

  constructor(config: Config, query: Query, filter: TableFilter, signal: AbortSignal) {
    this.config = config;
    this.query = query;
    this.filter = filter;
    this.signal = signal;
  }

  /** False if they cannot become visible, because the connector is their synchronous standby. */
  private async awaitCommits(txIds: readonly number[]): Promise<boolean> {
    for (;;) {
      const state = await commitStateOf(this.query, txIds);
      if (state !== "pending") return state === "visible";
      await sleep(COMMIT_POLL_MS, undefined, { signal: this.signal });
    }
  }

  movedRows(
    stream: ReplicationStream,
    chunks: MovedRowParts["chunks"],
    states: TableStates,
    isBeforeSnapshot: boolean,
  ): MovedRows {
    return new MovedRows({
      chunks,
      isBeforeSnapshot,
      next: (timeoutMs) => stream.next(timeoutMs),
      captures: (table) => this.filter.captures(table),
      isCurrent: (relation) => hasColumnsOf(this.query, relation),
      awaitCommits: (txIds) => this.awaitCommits(txIds),
      onFailure: (table, error) => {
        const mayPass = isTransient(error) || sqlState(error) === QUERY_CANCELED;
        if (this.signal.aborted || (mayPass && sqlState(error) !== LOCK_NOT_AVAILABLE)) throw error;
        states.changed(table, `${LACKS_LARGE_VALUES}, which cannot be selected: ${error.message}`);
      },
    });
  }

  async describer(
    events: Events,
    watched: (built: TableEvents, table: Table) => TableEvents,
    watch: MigrationWatch,
  ): Promise<Describe> {
    const { query } = this;
    const checkTopic = await guardTopics(() => capturedTables(query, this.config, this.filter), this.config);
    let visibleTxId: number | null = null;
    return async (relation, txId, partitions) => {
      watch.named(relation);
      if (!this.filter.captures(relation)) return null;
      if (txId !== null && txId !== visibleTxId) await this.awaitCommits([txId]);
      visibleTxId = txId;
      await checkTopic(relation);
      const types = await loadTypes(query, relation);
      const table = await describeRelation(
        query,
        relation,
        this.config["publication.name"],
        watch.earlierKey(relation),
      );
      const uncertain = await watch.lineage.streamed(relation, partitions, table.unpublished ?? []);
      watch.described(table, partitions);
      const columns = table.columns.map((column) => ({ ...column, isWithheld: uncertain.includes(column.name) }));
      const streamed = watched(events.table({ ...table, columns }, types), table);
      const truncate: TableEvents["truncate"] = (out, position) => {
        watch.truncated(table);
        streamed.truncate(out, position);
      };
      const [hasNewLabel, { version }] = [newLabelTest(table, types), watch];
      // Once the stream has passed the migrations, the catalog shows which columns the message has.
      const isOutdatedBy =
        uncertain.length === 0 ? hasNewLabel : (row: Row) => watch.version > version || hasNewLabel(row);
      return { events: { ...streamed, truncate }, isOutdatedBy };
    };
  }
}
