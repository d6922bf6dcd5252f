/**
 * Finds input records whose key is in another partition than its state, or than the records that it joins. They would
 * give wrong results in silence. A record counts only when it reaches such a node, with the key that it came with.
 *
 * `key-checks.ts` has the checks for schemas and partitioners. The third cause is a topic that has got more partitions.
 * Its old records are harmless unless a result needs records of one key from two partitions.
 */
import { describePosition } from "../errors.ts";
import { actualSerde, hooksOf } from "../serde-hooks.ts";
import { builtInFormatOf } from "../serdes.ts";
import type { StateStore } from "../state/state-store.ts";
import { joinedByKey } from "../topology/key-homes.ts";
import { type KeyUse, keyUsesOf } from "../topology/key-uses.ts";
import type { Subtopology } from "../topology/plan.ts";
import type { PlacedKey, SourceSpec } from "../topology/specs.ts";
import { type FirstKeys, isInFormerPartition, type KeyPlace } from "./first-keys.ts";
import { type KeyCheck, type PlacementHost, partitionerCheck, schemaCheck, writtenKey } from "./key-checks.ts";
import { grownProblem } from "./placement-advice.ts";
import { StrandedRows, type TaskPlace } from "./stranded-rows.ts";

/** Of a task that began when an input had grown: the timestamp of its first record. Other tasks need no `FirstKeys`. */
export const GROWN_MARK = "o.g";

/** Enough for `JoinedKeys` to tell two partitioners apart. */
const STORED_KEYS_MAX = 256;

interface TopicChecks {
  readonly ofSchema: KeyCheck | null;
  readonly ofPartitioner: KeyCheck | null;
  /** The check for added partitions finds what such a record would miss. */
  readonly allowsFormerPartition: boolean;
}

export class KeyPlacement {
  /** Null unless an input has grown. Set before the first input is added. */
  firstKeys: FirstKeys | null = null;
  readonly #subtopology: Subtopology;
  readonly #host: PlacementHost;
  readonly #uses: ReadonlyMap<string, KeyUse>;
  readonly #checks = new Map<string, TopicChecks>();

  #stranded: StrandedRows | null = null;

  constructor(subtopology: Subtopology, host: PlacementHost) {
    this.#subtopology = subtopology;
    this.#host = host;
    this.#uses = keyUsesOf(subtopology);
  }

  /** Whether `firstKeys` needs the records of this source. */
  dependsOn(source: SourceSpec): boolean {
    const uses = [...this.#uses.values()];
    const isJoined = joinedByKey(this.#host.plan, source).length > 1;
    return !source.isInternal && (isJoined || uses.some(({ related }) => related.includes(source)));
  }

  /** Returns whether the topic's records need a `PlacedKey`. */
  addInput(source: SourceSpec, topic: string): boolean {
    const host = this.#host;
    if (source.isInternal || host.partitionCount(topic) === 1) return this.firstKeys !== null;
    const explain = (misplaced: string, evidence: string): string | null =>
      this.firstKeys?.isGrown(misplaced) === true ? grownProblem(evidence, misplaced) : null;
    const [ofSchema, ofPartitioner] = [
      schemaCheck(source, topic, host),
      partitionerCheck(source, topic, host, explain),
    ];
    // The records of a repartition topic are compared with the first keys only at a lookup, and by their own bytes.
    const isOnlyLookedUp = [...this.#uses.values()].every(({ related }) => !related.includes(source));
    const allowsFormerPartition =
      this.firstKeys?.isGrown(topic) === true &&
      (joinedByKey(host.plan, source).every(({ isInternal }) => !isInternal) ||
        (isOnlyLookedUp && this.#isTableSource(source) && hooksOf(source.keySerde).stableKey === undefined));
    this.#checks.set(topic, { ofSchema, ofPartitioner, allowsFormerPartition });
    return ofSchema !== null || ofPartitioner !== null || this.firstKeys !== null;
  }

  /** After the inputs have been added, and the stores restored. @throws StreamsError */
  start(task: TaskPlace, stores: Iterable<StateStore>): void {
    const tables = [...this.#uses.values()].flatMap(({ tableSources }) => tableSources);
    const partitionCount = (topic: string): number => this.#host.partitionCount(topic);
    this.#stranded = this.firstKeys && new StrandedRows(this.firstKeys, tables, task, partitionCount);
    for (const store of stores) {
      const source = this.#subtopology.sources.find(({ topics }) => topics.includes(store.spec.sourceTopic ?? ""));
      if (source === undefined) continue;
      this.#stranded?.restored(source, (key) => store.bytes.get(key) !== null);
      this.#checkStoredKeys(source, store, task.partition);
    }
  }

  /** Null if the node has nothing to check. */
  checkOf(node: string): KeyCheck | null {
    const use = this.#uses.get(node);
    const hasChecks = [...this.#checks.values()].some((each) => (each.ofSchema ?? each.ofPartitioner) !== null);
    if (use === undefined || (!hasChecks && this.firstKeys === null)) return null;
    return (record) => {
      this.#checks.get(record.topic)?.ofSchema?.(record);
      this.#stranded?.arrived(record.source, writtenKey(record));
      if (use.isJoined) this.#checkPartitioner(record);
      if (this.firstKeys === null || use.related.length === 0) return;
      const { timestamp } = record;
      const isNear = ({ firstMs, lastMs }: KeyPlace): boolean =>
        timestamp >= firstMs - use.horizonMs && timestamp <= lastMs + use.horizonMs;
      this.#report(record, (place) => place.isRead && use.related.includes(place.source) && isNear(place));
    };
  }

  /** A lookup has found no row. */
  missed(node: string, record: PlacedKey): void {
    const tableSources = this.#uses.get(node)?.tableSources ?? [];
    if (this.firstKeys === null) return;
    const key = writtenKey(record);
    const isRow = ({ source, firstMs }: KeyPlace): boolean =>
      tableSources.includes(source) && firstMs <= record.timestamp;
    if (this.firstKeys.placesOf(key).some((each) => each.partition === record.partition && isRow(each))) return;
    const isOld = isInFormerPartition(key, record.partition, this.#host.partitionCount(record.topic));
    this.#report(record, (place) => isRow(place) && (isOld || this.#stranded?.has(place.source, key) === true));
  }

  /**
   * After a restart, a table's records are not read again, so its stored keys take their place. A key that may have
   * been JSON is left out, because its producer may have spelled it with other bytes.
   */
  #checkStoredKeys(source: SourceSpec, store: StateStore, partition: number): void {
    const topic = store.spec.sourceTopic ?? "";
    if ((this.#checks.get(topic)?.ofPartitioner ?? null) === null) return;
    const { keySerde } = source;
    if (builtInFormatOf(actualSerde(keySerde)) === "Json") return;
    const { stableKey } = hooksOf(keySerde);
    let count = 0;
    for (const { key: stored, timestamp } of store.bytes.range(null, null)) {
      const decoded = store.keyOf(stored);
      if (++count > STORED_KEYS_MAX || (typeof decoded === "object" && !(decoded instanceof Uint8Array))) return;
      const key = stableKey === undefined ? stored : stableKey(decoded, topic);
      if (key !== null) this.#checkPartitioner({ source, topic, partition, offset: -1, decoded, key, timestamp });
    }
  }

  #isTableSource(source: SourceSpec): boolean {
    return [...this.#uses.values()].some(({ tableSources }) => tableSources.includes(source));
  }

  #checkPartitioner(record: PlacedKey): void {
    const { topic, partition } = record;
    const checks = this.#checks.get(topic);
    if (checks === undefined || checks.ofPartitioner === null) return;
    const isOld = (): boolean => isInFormerPartition(writtenKey(record), partition, this.#host.partitionCount(topic));
    if (!checks.allowsFormerPartition || !isOld()) checks.ofPartitioner(record);
  }

  #report(record: PlacedKey, matters: (place: KeyPlace) => boolean): void {
    const firstKeys = this.firstKeys as FirstKeys;
    const isMoved = ({ topic }: KeyPlace): boolean => firstKeys.isGrown(topic) || firstKeys.isGrown(record.topic);
    const place = firstKeys
      .placesOf(writtenKey(record))
      .find((each) => each.partition !== record.partition && isMoved(each) && matters(each));
    if (place === undefined) return;
    const evidence = `The key of ${describePosition(record)} is also in partition ${place.partition} of ${place.topic}.`;
    const grown = firstKeys.isGrown(place.topic) ? place.topic : record.topic;
    this.#host.failures.misplaced(grown, grownProblem(evidence, grown));
  }
}
