/** Runs tasks of the sink on a warehouse in a temporary directory, and reads its tables. */
import { afterEach } from "bun:test";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RestoredFrom } from "../../../../common/config/restored-from.ts";
import type { SinkRecord } from "../../../api/records.ts";
import { type PausingTestTask, startPausing } from "../../sink-support/testing/pausing.ts";
import { sinkContext, validated } from "../../sink-support/testing/sink.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { openCatalog } from "../catalog/open.ts";
import connector from "../connector.ts";
import type { IcebergConfig } from "../settings.ts";
import { Table } from "../table/table.ts";
import { IcebergSinkTask } from "../task.ts";
import { liveRowsOf } from "./other-engine.ts";

type Raw = Record<string, string>;

export const UPSERT = { "iceberg.tables.upsert-mode-enabled": "true" };
export const TOLERANT = { "errors.tolerance": "all" };

/** Call it once in a test file. Each lake is removed after its test. */
export function lakes(): (settings?: Raw) => Lake {
  const all: Lake[] = [];
  afterEach(async () => {
    for (const lake of all.splice(0)) await lake.remove();
  });
  return (settings = {}) => all[all.push(new Lake(settings)) - 1] as Lake;
}

export class Lake {
  readonly directory = mkdtempSync(join(tmpdir(), "odradek-lake-"));
  readonly raw: Raw;
  /** The records of the topic `t`, by partition. */
  readonly log: SinkRecord[][] = [];
  /** By partition. */
  readonly groupOffsets: number[] = [];
  readonly #tasks: PausingTestTask[] = [];
  readonly #marks = new Map();
  #restoredFrom: RestoredFrom | null = null;

  constructor(settings: Raw) {
    this.raw = {
      "iceberg.catalog.warehouse": this.directory,
      "iceberg.tables": "db.t",
      "iceberg.tables.auto-create-enabled": "true",
      "iceberg.tables.evolve-schema-enabled": "true",
      "iceberg.control.commit.interval-ms": "0",
      ...settings,
    };
  }

  produce(records: Partial<SinkRecord>[], partition = 0): void {
    this.log[partition] ??= [];
    const log = this.log[partition];
    for (const record of records) {
      log.push({
        topic: "t",
        partition,
        value: null,
        origin: { topic: "t", partition, offset: log.length },
        ...record,
      });
    }
  }

  /** Gives the topic a new id, and leaves its first records. */
  restore(topicId: string, end: number): void {
    for (const records of this.log) records.splice(end);
    this.#restoredFrom = { topicId: this.raw["test.topic.id"] as string, ends: this.log.map(({ length }) => length) };
    this.raw["test.topic.id"] = topicId;
  }

  async catalog(): Promise<Catalog> {
    return openCatalog((await validated(connector, this.raw)) as IcebergConfig, this.raw);
  }

  /** `seen.places` has each rejected record as `PARTITION@OFFSET`. */
  async createTask(wrap = (catalog: Catalog): Catalog => catalog) {
    const { context, seen } = sinkContext({ ...this.raw });
    const places: string[] = [];
    const { reject } = context;
    context.reject = (record, error) => {
      places.push(`${record.origin.partition}@${record.origin.offset}`);
      return reject(record, error);
    };
    context.offsetRanges = async () => Array.from(this.log, (records) => ({ start: 0, end: records?.length ?? 0 }));
    const committedOffsets = async () => Array.from(this.log, (_, partition) => this.groupOffsets[partition] ?? null);
    const config = (await validated(connector, this.raw)) as IcebergConfig;
    const catalog = wrap(await this.catalog());
    Object.assign(context, { committedOffsets, restoredFrom: async () => this.#restoredFrom });
    const task = await startPausing(context, (own) => new IcebergSinkTask(config, own, catalog), this.#marks);
    this.#tasks.push(task);
    return { task, context, seen: Object.assign(seen, { places }) };
  }

  /** A task that reads the partitions as a worker would, but from the start if it names no offset. */
  async start(partitions = [0], wrap?: (catalog: Catalog) => Catalog) {
    const { task, context, seen } = await this.createTask(wrap);
    const positions = partitions.map((partition) => ({ topic: "t", partition, offset: 0 }));
    const open = async (): Promise<void> => {
      const starts = await task.open(positions);
      for (const each of positions)
        each.offset = Math.max(0, starts.find((s) => s.partition === each.partition)?.offset ?? 0);
    };
    const read = async (): Promise<void> => {
      await task.put(positions.flatMap(({ partition, offset }) => this.log[partition]?.slice(offset) ?? []));
      for (const each of positions) each.offset = this.log[each.partition]?.length ?? 0;
    };
    const commit = () => task.flush(positions);
    const write = async (records: Partial<SinkRecord>[] = []) => {
      this.produce(records, partitions[0]);
      await read();
      return await commit();
    };
    await open();
    return { task, context, seen, positions, open, read, commit, write };
  }

  async table(name = "db.t"): Promise<Table> {
    return (await Table.load(await this.catalog(), name, this.raw["iceberg.catalog.warehouse"] as string)) as Table;
  }

  /** The live rows, as objects. */
  async rows(name = "db.t"): Promise<Record<string, unknown>[]> {
    const table = await this.table(name);
    const { fields } = table.schema;
    const rows = (await liveRowsOf(table)).map((row) =>
      Object.fromEntries(fields.map(({ name }, at) => [name, row[at]])),
    );
    table.close();
    return rows.sort((a, b) => Number(a.id) - Number(b.id));
  }

  filesIn(kind: "data" | "metadata"): string[] {
    return readdirSync(join(this.directory, "db/t", kind));
  }

  async remove(): Promise<void> {
    for (const task of this.#tasks) await task.stop();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
