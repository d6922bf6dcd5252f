/**
 * Producers begin, write, commit, abort, crash and replace each other on a virtual clock, while markers are lost or
 * rejected, appends fail and coordinators restart. Every transaction must have the same outcome on all its partitions.
 * An acknowledged commit is committed, a transaction without a commit request is not, and none is open once the faults
 * stop.
 */
import { expect, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { seedsOf } from "../../../base/testing/model.ts";
import type { ErrorName } from "../../../protocol/errors.ts";
import { TransactionWorld } from "./testing/world.ts";

const partitions = 4;
const ids = ["a", "b", "c"];

interface Attempt {
  readonly name: string;
  readonly wroteTo: Set<number>;
  commitRequested: boolean | null;
  isAcknowledged: boolean;
}

const isRetriable = (error: ErrorName): boolean =>
  ["CONCURRENT_TRANSACTIONS", "COORDINATOR_NOT_AVAILABLE", "NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS"].includes(
    error,
  );

/** One producer instance. It stops at its first fatal error. */
class Producer {
  alive = true;
  private readonly model: Model;
  private readonly transactionalId: string;
  private readonly version: number;
  private identity = { producerId: -1, producerEpoch: -1 };

  constructor(model: Model, transactionalId: string, version: number) {
    this.model = model;
    this.transactionalId = transactionalId;
    this.version = version;
    void this.live();
  }

  private async live(): Promise<void> {
    const { coordinator } = this;
    const request = { transactionalId: this.transactionalId, timeoutMs: 20_000, expected: null };
    const begun = await this.withRetries(() => coordinator().initProducer(request));
    if (begun === null) return;
    while (this.alive) await this.transaction();
  }

  private readonly coordinator = () => this.model.world.coordinator;

  private async transaction(): Promise<void> {
    const { model, transactionalId, version } = this;
    const attempt: Attempt = {
      name: `${transactionalId} ${model.attempts.length}`,
      wroteTo: new Set(),
      commitRequested: null,
      isAcknowledged: false,
    };
    model.attempts.push(attempt);
    for (let writes = model.random.below(4); writes > 0 && this.alive; writes--) {
      await this.write(attempt, model.random.below(partitions));
    }
    if (!this.alive) return;
    const committed = attempt.wroteTo.size > 0 && model.random.below(3) > 0;
    if (version < 2 && attempt.wroteTo.size === 0) return this.pause();
    attempt.commitRequested = committed;
    const ended = await this.withRetries(() =>
      this.coordinator().endTransaction({ transactionalId, ...this.identity, committed, version }),
    );
    attempt.isAcknowledged = ended !== null;
    await this.pause();
  }

  private async write(attempt: Attempt, partition: number): Promise<void> {
    const { transactionalId, version } = this;
    const request = { transactionalId, partitions: new Map([["t", new Set([partition])]]), version };
    const added = await this.withRetries(async () => ({
      ...this.identity,
      error: await this.coordinator().addPartitions({ ...request, ...this.identity }),
    }));
    if (added === null) return;
    const verified = this.coordinator().verifyPartitions({ ...request, ...this.identity })("t", partition);
    if (verified !== "NONE") {
      this.alive = isRetriable(verified) && this.alive;
      return;
    }
    const { producerId, producerEpoch } = this.identity;
    const error = this.model.world.partitions[partition]?.write(producerId, producerEpoch, attempt.name);
    if (error === "NONE") attempt.wroteTo.add(partition);
    else this.alive = false;
  }

  /** Retries after a retriable error or a lost response. */
  private async withRetries(send: () => unknown): Promise<typeof this.identity | null> {
    while (this.alive) {
      const response = (await send()) as { error: ErrorName; producerId: number; producerEpoch: number };
      if (!this.alive) return null;
      if (response.error === "NONE" && !this.model.losesResponse()) {
        if (response.producerId !== -1)
          this.identity = { producerId: response.producerId, producerEpoch: response.producerEpoch };
        return this.identity;
      }
      if (response.error !== "NONE" && !isRetriable(response.error)) this.alive = false;
      await this.pause();
    }
    return null;
  }

  private pause(): Promise<void> {
    const { clock } = this.model.world;
    return new Promise((resume) => clock.after(20 + this.model.random.below(100), resume));
  }
}

class Model {
  readonly world = new TransactionWorld(partitions);
  readonly random: Prng;
  readonly attempts: Attempt[] = [];
  private readonly producers = new Map<string, Producer>();

  constructor(seed: number) {
    this.random = new Prng(seed);
  }

  losesResponse(): boolean {
    return this.world.faults !== null && this.random.below(10) === 0;
  }

  async run(steps: number, version: number): Promise<void> {
    const { world, random } = this;
    for (let step = 0; step < steps; step++) {
      const id = ids[random.below(ids.length)] as string;
      const producer = this.producers.get(id);
      const chance = random.below(60);
      if (chance === 0) await world.restart();
      else if (chance === 1) world.log.failure = "NOT_ENOUGH_REPLICAS";
      else if (chance < 6) world.log.failure = null;
      else if (chance === 6 && producer !== undefined) producer.alive = false;
      if (producer?.alive !== true && random.below(10) === 0) {
        this.producers.set(id, new Producer(this, id, version));
      }
      if (random.below(4) === 0) world.clock.endTurn();
      else await world.turn();
      await world.pass(random.below(60));
    }
  }

  /** Stops new transactions and all faults. */
  async settle(): Promise<void> {
    for (const producer of this.producers.values()) producer.alive = false;
    this.world.log.failure = null;
    this.world.faults = null;
    for (let passedMs = 0; passedMs < 60_000; passedMs += 100) await this.world.pass(100);
  }

  check(): void {
    for (const partition of this.world.partitions) {
      for (const { open } of partition?.writers.values() ?? []) expect(open).toBeNull();
    }
    for (const { name, wroteTo, commitRequested, isAcknowledged } of this.attempts) {
      const outcomes = [...wroteTo].map((partition) => this.world.partitions[partition]?.outcomes.get(name));
      expect(new Set(outcomes).size, name).toBeLessThanOrEqual(1);
      if (isAcknowledged) expect([commitRequested, undefined], name).toContain(outcomes[0]);
      if (outcomes.length > 0) expect(outcomes[0] === true && commitRequested !== true, name).toBe(false);
    }
  }
}

const seeds = seedsOf(40);

test.each(seeds)("a transaction is atomic despite lost requests and responses (seed %d)", async (seed) => {
  const model = new Model(seed);
  const version = seed % 2 === 0 ? 2 : 0;
  model.world.settings.transactionVersion = version;
  await model.world.load();
  for (let round = 0; round < 3; round++) {
    model.world.faults = new Prng(seed + 1000);
    await model.run(400, version);
    await model.settle();
    model.check();
    const list = { stateFilters: [], producerIdFilters: [], durationFilter: -1, transactionalIdPattern: null };
    const states = model.world.coordinator.listTransactions(list).transactionStates;
    expect(states.filter(({ transactionState }) => /^(Ongoing|Prepare)/.test(transactionState))).toEqual([]);
  }
  expect(
    model.attempts.filter(({ isAcknowledged, wroteTo }) => isAcknowledged && wroteTo.size > 0).length,
  ).toBeGreaterThan(5);
});
