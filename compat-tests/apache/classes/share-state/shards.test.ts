/**
 * Our shard against Kafka's ShareCoordinatorShard: lives of random requests, with epochs that go forth and back and
 * batches that overlap in every way. Answers, records and what of the log is redundant are equal byte for byte. Needs
 * Java and Kafka's jars.
 */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { Prng } from "../../../../base/prng.ts";
import { randomUuid } from "../../../../base/uuid.ts";
import { Writer } from "../../../../protocol/bytes/writer.ts";
import type { Outcome, ShardRecord } from "../../../../src/broker/coordinator/outcome.ts";
import {
  deleteState,
  initializeState,
  type PartitionRequest,
  type PartitionResult,
  readState,
  readSummary,
  type StateApi,
  writeState,
} from "../../../../src/broker/share/state/apis.ts";
import { shareKey } from "../../../../src/broker/share/state/records.ts";
import { type ShareStateEvent, ShareStateShard } from "../../../../src/broker/share/state/shard.ts";
import { askKafka, canAsk } from "../ask-kafka.ts";

const ready = canAsk("comparison with Kafka's share coordinator");

const questions = { initialize: initializeState, read: readState, write: writeState, delete: deleteState, readSummary };
type Kind = keyof typeof questions;
/** How often each is asked. */
const kinds = Object.entries({ write: 12, read: 3, readSummary: 2, initialize: 4, delete: 1 }).flatMap(
  ([kind, times]) => Array.from({ length: times }, () => kind as Kind),
);

interface Step {
  readonly nowMs: number;
  readonly kind: Kind | "snapshotCold" | "deleteTopics";
  readonly version: number;
  readonly request: string;
  readonly deletedTopics: readonly string[];
}

interface Answer {
  readonly response: string;
  readonly records: readonly string[];
  readonly redundantBefore: number | null;
}

interface Life {
  readonly updatesPerSnapshot: number;
  readonly coldSnapshotIntervalMs: number;
  /** The partitions of each, by id. */
  readonly topics: Readonly<Record<string, number>>;
  readonly steps: readonly Step[];
}

const textOf = (value: Uint8Array | null): string => (value === null ? "deleted" : hex(value));
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");

function bytesOf(write: (to: Writer) => void): string {
  const to = new Writer();
  write(to);
  return hex(to.finishBytes());
}

/** One life, lived by our shard, as Kafka's is to live it. */
class Run {
  readonly steps: Step[] = [];
  readonly answers: Answer[] = [];
  private readonly random: Prng;
  private readonly topics: Readonly<Record<string, number>>;
  private readonly shard: ShareStateShard;
  private nowMs = 1_700_000_000_000;
  private offset = 0;

  constructor(random: Prng, { topics, ...settings }: Omit<Life, "steps">) {
    this.random = random;
    this.topics = topics;
    const unused = { topicPartitions: 1, topicCodecId: 0, loadBytes: 1, writeTimeoutMs: 1, pruneIntervalMs: 1 };
    this.shard = new ShareStateShard({ ...settings, ...unused, hasShareGroups: true }, (id) => topics[id] ?? null);
  }

  step(): void {
    this.nowMs += this.random.below(400);
    const of = this.random.below(40);
    if (of === 0) this.tidy("snapshotCold", [], () => this.shard.fire("snapshotCold", this.nowMs));
    else if (of === 1) {
      const deleted = [this.topicId()];
      this.tidy("deleteTopics", deleted, () => this.shard.deleteTopics(new Set(deleted)));
    } else this.ask(kinds[this.random.below(kinds.length)] as Kind);
  }

  private tidy(
    kind: "snapshotCold" | "deleteTopics",
    deletedTopics: string[],
    run: () => Outcome<void, ShareStateEvent>,
  ) {
    this.steps.push({ nowMs: this.nowMs, kind, version: 0, request: "", deletedTopics });
    this.note(run(), "");
  }

  private ask(kind: Kind): void {
    const { shard, nowMs, random } = this;
    const key = {
      groupId: `g${random.below(2)}`,
      topicId: this.topicId(),
      partition: random.below(20) === 0 ? -1 : random.below(2),
    };
    const { partition } = key;
    const age = Math.floor(this.steps.length / 50);
    const [stateEpoch, leaderEpoch] = [age + random.below(3) - 1, age + random.below(3) - 1];
    // Requests that come late are the difference: Apache's coordinator lets them take back what was said since.
    const begunAt = shard.state.partitions.get(shareKey(key))?.startOffset ?? -1;
    const first = kind === "write" ? Math.max(0, begunAt) : 0;
    const isUnknown = random.below(3) === 0 && (kind === "write" || begunAt < 0);
    const startOffset = isUnknown ? -1 : first + random.below(kind === "write" && begunAt >= 0 ? 6 : 30);
    if (kind === "initialize") {
      // Apache Kafka 4.4 also lets a repeated initialization overwrite the state.
      if (startOffset === begunAt && stateEpoch === shard.state.partitions.get(shareKey(key))?.stateEpochMax) return;
      this.asked(initializeState, kind, key, { partition, stateEpoch, startOffset }, (asked) =>
        shard.initialize(key, asked, nowMs),
      );
    } else if (kind === "read") {
      this.asked(readState, kind, key, { partition, leaderEpoch }, (asked) => shard.read(key, asked, nowMs));
    } else if (kind === "write") {
      const more = { deliveryCompleteCount: random.below(9) - 1, stateBatches: this.batches() };
      this.asked(writeState, kind, key, { partition, stateEpoch, leaderEpoch, startOffset, ...more }, (asked) =>
        shard.write(key, asked, nowMs),
      );
    } else if (kind === "delete") this.asked(deleteState, kind, key, { partition }, () => shard.delete(key));
    else this.asked(readSummary, kind, key, { partition, leaderEpoch }, () => shard.readSummary(key));
  }

  private asked<Asked extends PartitionRequest, Answered extends PartitionResult>(
    { message }: StateApi<Asked, Answered>,
    kind: Kind,
    { groupId, topicId }: { readonly groupId: string; readonly topicId: string },
    asked: Asked,
    run: (asked: Asked) => Outcome<Answered, ShareStateEvent>,
  ): void {
    const version = message.versions[1];
    const request = { groupId, topics: [{ topicId, partitions: [asked] }] };
    const bytes = bytesOf((to) => message.writeRequest(to, request, version));
    this.steps.push({ nowMs: this.nowMs, kind, version, request: bytes, deletedTopics: [] });
    const outcome = run(asked);
    const response = { results: [{ topicId, partitions: [outcome.reply] }] };
    this.note(
      outcome,
      bytesOf((to) => message.writeResponse(to, response, version)),
    );
  }

  private note({ records }: Outcome<unknown, ShareStateEvent>, response: string): void {
    // Kafka's are in the order of a hash map, where they are of many partitions.
    const byText = new Map(records.map((record) => [`${hex(record.key)} ${textOf(record.value)}`, record]));
    const texts = [...byText.keys()].sort();
    for (const text of texts) {
      this.shard.apply({ ...(byText.get(text) as ShardRecord), offset: this.offset++, producerId: -1 });
    }
    this.answers.push({ response, records: texts, redundantBefore: this.shard.redundantBefore().reply });
  }

  private topicId(): string {
    const ids = Object.keys(this.topics);
    return this.random.below(20) === 0 ? "AAAAAAAAAAAAAAAAAAAAFw" : (ids[this.random.below(ids.length)] as string);
  }

  private batches() {
    return Array.from({ length: this.random.below(6) }, () => {
      const firstOffset = this.random.below(40);
      return {
        firstOffset,
        lastOffset: firstOffset + this.random.below(1 + this.random.below(20)),
        deliveryState: [0, 2, 4][this.random.below(3)] as number,
        deliveryCount: 1 + this.random.below(3),
      };
    });
  }
}

function lived(seed: number): { life: Life; answers: readonly Answer[] } {
  const random = new Prng(seed);
  const topics = Object.fromEntries(
    Array.from({ length: 1 + random.below(2) }, () => [randomUuid(random), 1 + random.below(2)]),
  );
  const rules = { updatesPerSnapshot: random.below(6), coldSnapshotIntervalMs: 1 + random.below(10_000), topics };
  const run = new Run(random, rules);
  for (let n = 0; n < 150; n++) run.step();
  return { life: { ...rules, steps: run.steps }, answers: run.answers };
}

describe.skipIf(!ready)("with Kafka's share coordinator", () => {
  test("the same requests have the same answers and records", () => {
    const lives = Array.from({ length: 50 }, (_, seed) => lived(seed));
    const theirs = askKafka(
      join(import.meta.dirname, "Shards.java"),
      lives.map(({ life }) => JSON.stringify(life)),
    ) as Answer[][];
    const written = lives.flatMap(({ answers }) => answers).filter(({ records }) => records.length > 0);
    expect(written.length).toBeGreaterThan(1_500);
    for (const [seed, { life, answers }] of lives.entries()) {
      for (const [n, answer] of answers.entries()) {
        expect(answer, `life ${seed}, step ${n}: ${JSON.stringify(life.steps[n])}`).toEqual(
          theirs[seed]?.[n] as Answer,
        );
      }
    }
  }, 300_000);
});
