/**
 * Records in the target database which sinks write change events to each table. A snapshot removes the rows that it
 * lacks, which is right only if no other sink has written any.
 *
 * Each connector has a table `odradek_feeds_…` beside the tables that it writes, which other users may read. A row names
 * a table, a topic with its id, and the connector's transforms. A connector that has such a row in common with another
 * is that connector under a new name, or writes the same rows.
 */
import type { SinkTaskContext } from "../../api/connector.ts";
import { foldedTopic } from "../sink-support/readings.ts";
import { digest } from "./copy-states.ts";
import type { Table, Target } from "./dialect.ts";

const PREFIX = "odradek_feeds_";

export interface FeedRecord {
  /** The table that has the record. */
  readonly holder: string;
  readonly topic: string;
  /** Empty if the broker has no topic ids. */
  readonly topicId: string;
  readonly transforms: string;
}

const isSameTopic = (a: string, b: string): boolean => foldedTopic(a) === foldedTopic(b);

/** The records that are not those of `holder` for `topic`, or of an earlier name of that connector. */
export function foreignFeeds(records: readonly FeedRecord[], holder: string, topic: string): FeedRecord[] {
  const candidates = records.filter((each) => isSameTopic(each.topic, topic));
  // The loop also visits the records that it adds.
  const own = new Set(candidates.filter((each) => each.holder === holder));
  for (const { holder, topicId, transforms } of own) {
    for (const each of candidates)
      if (each.holder === holder || (each.topicId === topicId && each.transforms === transforms)) own.add(each);
  }
  return records.filter((each) => !own.has(each));
}

export class FeedRecords {
  readonly #target: Target;
  readonly #context: SinkTaskContext;
  readonly #holder: string;
  readonly #transforms: string;

  constructor(target: Target, context: SinkTaskContext) {
    const settings = Object.entries(context.rawConfig).filter(([name]) => /^(transforms|predicates)\b/.test(name));
    this.#target = target;
    this.#context = context;
    this.#holder = PREFIX + digest(context.connectorName);
    this.#transforms = digest(...settings.toSorted().flat());
  }

  /**
   * Call it before the first write from the topic to the table. `onRecreated` is called first if the connector has
   * written the table from an earlier topic of that name.
   */
  async register(table: Table, topic: string, onRecreated: () => Promise<void>): Promise<void> {
    const target = this.#target;
    const topicId = this.#context.topicId(topic) ?? "";
    const name = { schema: table.schema, name: this.#holder };
    const ownRecords = async (): Promise<FeedRecord[]> =>
      (await this.#read(table, this.#holder)).filter((each) => each.topic === topic);
    const isRecorded = (own: readonly FeedRecord[]): boolean =>
      own.some((each) => each.topicId === topicId && each.transforms === this.#transforms);
    if (!(await target.exists(name))) {
      await target.exclusively(name, async () => {
        if (await target.exists(name)) return;
        await target.query(`CREATE TABLE ${target.quote(name)} (id char(16) PRIMARY KEY,
          table_name ${target.nameType} NOT NULL, topic text NOT NULL, topic_id text NOT NULL,
          transforms text NOT NULL)`);
        await target.makePublic(name);
      });
    } else if (isRecorded(await ownRecords())) return;

    // The end of a snapshot has the same lock, so it either sees this record or precedes the first write.
    await target.exclusively(table, async () => {
      const own = await ownRecords();
      if (isRecorded(own)) return;
      const earlierIds = own.map((each) => each.topicId).filter((id) => id !== "");
      if (topicId !== "" && earlierIds.length > 0 && !earlierIds.includes(topicId)) {
        // A restored topic has a new id, but the former topic's records and offsets.
        const origin = await this.#context.restoredFrom?.(topic);
        if (!earlierIds.includes(origin?.topicId ?? "")) await onRecreated();
      }
      const values = [table.name, topic, topicId, this.#transforms];
      const literals = [digest(...values), ...values].map((each) => target.literal(each));
      await target.query(`INSERT INTO ${target.quote(name)} VALUES (${literals})`);
    });
  }

  /** Says which other sink or topic feeds the table. Null if there is none. */
  async otherFeed(table: Table | null, topic: string): Promise<string | null> {
    if (table === null) return null;
    const target = this.#target;
    const holders = await target.query(`SELECT table_name FROM information_schema.tables
      WHERE table_schema = ${target.literal(table.schema ?? "")} AND table_name LIKE '${PREFIX}%'`);
    const records: FeedRecord[] = [];
    for (const [holder] of holders) records.push(...(await this.#read(table, holder as string)));
    const [other] = foreignFeeds(records, this.#holder, topic);
    if (other === undefined) return null;
    const holder = target.quote({ schema: table.schema, name: other.holder });
    return (
      `it is also fed from the topic ${other.topic}, so the sink cannot tell which rows are its own, and has removed none. ` +
      `If that feed has ended and its rows may go, delete its rows in ${holder}`
    );
  }

  async #read({ schema, name }: Table, holder: string): Promise<FeedRecord[]> {
    const target = this.#target;
    const rows = await target.query(`SELECT topic, topic_id, transforms FROM ${target.quote({ schema, name: holder })}
      WHERE table_name = ${target.literal(name)}`);
    return (rows as [string, string, string][]).map(([topic, topicId, transforms]) => ({
      holder,
      topic,
      topicId,
      transforms,
    }));
  }
}
