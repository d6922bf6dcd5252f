/** Runs the tasks of a topology on partitioned topics in memory. A restart restores them from their changelogs. */

import { partitionForKey } from "../../../../protocol/partitioner.ts";
import { BunClock } from "../../../../src/common/runtime/bun-clock.ts";
import { loadRecord } from "../../../../src/streams/serdes.ts";
import { MemoryDatabase } from "../../../../src/streams/state/database.ts";
import { globalStore } from "../../../../src/streams/state/global-store.ts";
import { Failures } from "../../../../src/streams/task/failures.ts";
import { Task } from "../../../../src/streams/task/task.ts";
import { openSerdes } from "../../../../src/streams/topology/open-serdes.ts";
import { sourceTopics } from "../../../../src/streams/topology/topics.ts";

export class MemoryCluster {
  #partitions;
  #logs = new Map();
  #inputs = new Map();
  #tasks = [];
  #globals = new Map();

  constructor(partitions) {
    this.#partitions = partitions;
  }

  /** By partition. */
  log(topic) {
    return this.#logs.getOrInsertComputed(topic, () => Array.from({ length: this.#partitions }, () => []));
  }

  append(topic, { key, value, timestamp }, keyOrPartition) {
    const partition =
      keyOrPartition instanceof Uint8Array ? partitionForKey(keyOrPartition, this.#partitions) : (keyOrPartition ?? 0);
    const log = this.log(topic)[partition];
    const copy = { key: key && new Uint8Array(key), value: value && new Uint8Array(value) };
    log.push({ topic, partition, offset: log.length, timestamp, headers: [], ...copy });
    return log.at(-1);
  }

  async produce(topic, record) {
    const appended = this.append(topic, record, record.key);
    for (const store of this.#globals.values()) if (store.topic === topic) await this.#follow(store, appended);
    await this.#drain(false);
  }

  commit() {
    return this.#drain(true);
  }

  async start(topology, cacheBytesMax) {
    await this.commit();
    const plan = topology.plan();
    await openSerdes(plan, "app", []);
    const send = (...sent) => this.append(...sent);
    const logger = { info() {}, warn() {} };
    const failures = new Failures({ deadLetterTopic: null, continuesAfter: {} }, new BunClock(), logger, send);
    this.#globals = new Map(plan.globals.map((each) => [each.store.name, globalStore(each, new MemoryDatabase())]));
    for (const store of this.#globals.values()) {
      // One partition after the other, so not in the order in which the records were written.
      for (const record of this.log(store.topic).flat()) await this.#follow(store, record);
    }
    const host = {
      ...{ applicationId: "app", idleMs: -1, cacheBytesMax, failures, globals: this.#globals, send, plan },
      nowMs: () => 0,
      wake() {},
      partitionCount: () => this.#partitions,
      changelog: (topic, partition) => (record) => send(topic, record, partition),
    };
    this.#tasks = [];
    for (const subtopology of plan.subtopologies) {
      for (let partition = 0; partition < this.#partitions; partition++) {
        const task = new Task(subtopology, partition, host, () => new MemoryDatabase());
        for (const { topic, bytes } of task.stores.values()) {
          for (const { key, value, timestamp } of this.log(topic)[partition]) bytes.put(key, value, timestamp);
        }
        for (const source of subtopology.sources) {
          const [topic] = sourceTopics("app", source);
          // As an instance does at startup.
          const [first] = source.isInternal ? [] : this.log(topic).flat();
          if (first !== undefined) await source.keySerde.load?.(first.key, topic);
          task.addInput(source, this.#input(topic, partition));
        }
        task.start();
        this.#tasks.push(task);
      }
    }
  }

  async #follow(store, record) {
    await loadRecord(store.spec, store.topic, record.key, record.value);
    store.follow(record);
  }

  #input(topic, partition) {
    const log = this.log(topic)[partition];
    return this.#inputs.getOrInsertComputed(`${topic}-${partition}`, () => ({
      ...{ topic, partition, position: 0, isBehind: false },
      peek() {
        return log[this.position] ?? null;
      },
      advance() {
        this.position++;
      },
    }));
  }

  async #drain(flushes) {
    for (;;) {
      for (const task of this.#tasks) {
        while (task.processNext());
        if (flushes) task.flush();
      }
      const queues = this.#tasks.flatMap((task) => task.queues);
      if (queues.every(({ input }) => input.peek() === null)) return;
      if (queues.some(({ isLoading }) => isLoading)) await Bun.sleep(1);
    }
  }
}
