/**
 * The public share consumer against a model of a queue: every job that is sent after the first `run` is done, unless its
 * handler rejects it. Only faults may use up a job's deliveries, and the broker then logs that. A failed job waits
 * before its next attempt, and without a fault no job is done twice. A job that always fails is given up at the limit
 * that the user has written, and never without one. `MODEL_TRACE=1` prints the events of a run.
 */
import { expect } from "bun:test";
import { modelTest, stepsOf } from "../../../base/testing/model.ts";
import { alterConfigs } from "../../client/admin/configs.ts";
import { ClientCluster } from "./client-cluster.ts";
import { isolate, kill } from "./processes.ts";

const DELIVERIES_MAX = 5;
const PARTITIONS = 3;
const durationsMs = { quick: 0, failsTwice: 0, poison: 0, doomed: 0, slow: 1_500, long: 35_000 };
/** The default `retry` option, with its lowest jitter. */
const delayMsMin = (deliveryCount) => 0.8 * 300 * 2 ** (deliveryCount - 1);

class Queue {
  /** By value. `faults` counts those that began while it was open. */
  jobs = [];
  workers = [];
  databaseBackMs = 0;
  /** A fault or a deploy ends locks, and so cuts waits short, until this time. */
  disturbedUntilMs = -1;
  faultCount = 0;
  problems = [];

  constructor(cluster, setup, count) {
    Object.assign(this, { cluster, setup, count, world: cluster.world, site: cluster.site });
    this.producer = cluster.process().kafka.producer({ retry: { retries: Infinity } });
  }

  async join() {
    if (this.workers.length === 3) return;
    const process = this.cluster.process();
    const consumer = process.kafka.shareConsumer({ groupId: "jobs", retry: { retries: 10 } });
    consumer.on(consumer.events.CRASH, ({ payload }) => this.problems.push(`crash: ${payload.error.message}`));
    await consumer.subscribe({ topics: ["t"] });
    await consumer.run({
      concurrency: this.setup.concurrency,
      eachMessage: (payload) => this.handle(process, payload),
    });
    this.workers.push({ ...process, consumer });
  }

  async handle({ life }, { message, deliveryCount, reject }) {
    const job = this.jobs[Number(message.value)];
    const { world, problems } = this;
    const name = JSON.stringify({ ...job, deliveryCount, nowMs: world.nowMs });
    if (deliveryCount > ++job.attempts + job.faults) problems.push(`lost a delivery: ${name}`);
    // A leader that is killed forgets the deliveries that were not acknowledged, and the worker still counts them.
    if (deliveryCount > (this.setup.limit ?? Infinity) + job.leaderKills) problems.push(`beyond the limit: ${name}`);
    if (job.isDone && this.faultCount === 0) problems.push(`done twice: ${name}`);
    if (world.nowMs < job.dueMs && job.failedMs > this.disturbedUntilMs) problems.push(`did not wait: ${name}`);
    if (durationsMs[job.kind] > 0) await world.sleep(durationsMs[job.kind]);
    if (!life.alive) return new Promise(() => {});
    if (job.kind === "poison" && job.attempts > DELIVERIES_MAX + 1) {
      job.isRejected = true;
      return reject();
    }
    if (
      job.kind === "poison" ||
      job.kind === "doomed" ||
      (job.kind === "failsTwice" && job.attempts <= 2) ||
      world.nowMs < this.databaseBackMs
    ) {
      Object.assign(job, { failedMs: world.nowMs, dueMs: world.nowMs + Math.min(delayMsMin(deliveryCount), 24_000) });
      throw new Error("The job has failed.");
    }
    job.isDone = true;
    this.count(`${job.kind} done`);
  }

  async send({ partition, kinds }) {
    const faults = Number(this.faultCount > 0 && this.world.nowMs < this.disturbedUntilMs);
    const jobs = kinds.map((kind) => ({ kind, partition, attempts: 0, faults, leaderKills: 0, isDone: false }));
    const messages = jobs.map((job) => ({ partition, value: String(this.jobs.push(job) - 1) }));
    const [{ baseOffset }] = await this.producer.send({ topic: "t", messages });
    for (const [at, job] of jobs.entries()) job.offset = Number(baseOffset) + at;
  }

  wait({ ms }) {
    return this.world.sleep(ms);
  }

  databaseAway({ ms }) {
    this.databaseBackMs = this.world.nowMs + ms;
  }

  async stop() {
    await this.disturb(0, () => this.workers.shift()?.consumer.disconnect());
    if (this.workers.length === 0) this.count("no worker");
  }

  kill() {
    return this.fault(() => this.workers.length > 0 && kill(this.site, this.workers.pop()));
  }

  isolate({ ms }) {
    return this.fault(() => this.workers.length > 0 && isolate(this.site, this.workers[0].host, this.site.nodes, ms));
  }

  killNode({ node, ms }) {
    for (const job of this.jobs) job.leaderKills++;
    return this.fault(async () => {
      this.site.nodes[node % this.site.nodes.length].end("process");
      await this.world.sleep(ms);
      await this.cluster.restart();
    });
  }

  fault(cause) {
    this.faultCount++;
    for (const job of this.jobs) job.faults++;
    return this.disturb(durationsMs.long + 1_000, cause);
  }

  async disturb(afterMs, cause) {
    const before = this.disturbedUntilMs;
    this.disturbedUntilMs = Infinity;
    await cause();
    this.disturbedUntilMs = Math.max(before, this.world.nowMs + afterMs);
  }

  isGivenUp({ partition, offset }) {
    const line = new RegExp(`gave up on offsets (.*) of t-${partition} `);
    const ranges = this.site.lines.flatMap((each) => line.exec(each)?.[1].split(", ") ?? []);
    return ranges
      .map((range) => range.split("-").map(Number))
      .some(([first, last = first]) => first <= offset && offset <= last);
  }

  async finish() {
    await this.join();
    const { limit } = this.setup;
    const isRetriedForEver = (job) => job.kind === "doomed" && limit === null && job.attempts > DELIVERIES_MAX + 1;
    const open = () =>
      this.jobs.filter((job) => !job.isDone && !job.isRejected && !this.isGivenUp(job) && !isRetriedForEver(job));
    for (let left = open().length; left > 0; left = open().length)
      await this.cluster.until(
        "every job is done or given up",
        () => open().length < left,
        () => JSON.stringify(open()[0]),
      );
    for (const job of this.jobs.filter(({ isDone }) => !isDone)) {
      if (job.isRejected) this.count("rejected");
      else if (!this.isGivenUp(job)) this.count("retried without a limit");
      else if (job.attempts + job.faults >= (limit ?? Infinity)) this.count("given up at the limit");
      else if (limit !== null || job.faults < DELIVERIES_MAX) this.problems.push(`given up: ${JSON.stringify(job)}`);
    }
    expect(this.problems.slice(0, 3)).toEqual([]);
  }
}

const model = {
  generate(dice) {
    const kind = () =>
      dice.weighted([
        [85, "quick"],
        [6, "slow"],
        [1.5, "long"],
        [5, "failsTwice"],
        [2, "poison"],
        [1, "doomed"],
      ]);
    const ms = () => dice.pick([300, 3_000, 13_000]);
    const faultWeight = dice.pick([0, 2]);
    return {
      setup: { size: dice.pick([1, 1, 3]), concurrency: dice.pick([1, 1, 4]), limit: dice.pick([null, null, 3]) },
      steps: stepsOf(dice, 20, [
        [
          16,
          () => ({
            kind: "send",
            partition: dice.below(PARTITIONS),
            kinds: Array.from({ length: dice.between(1, 25) }, kind),
          }),
        ],
        [5, () => ({ kind: "wait", ms: ms() })],
        [6, () => ({ kind: "join" })],
        [5, () => ({ kind: "stop" })],
        [3, () => ({ kind: "databaseAway", ms: dice.pick([3_000, 20_000, 90_000]) })],
        [faultWeight, () => ({ kind: "kill" })],
        [faultWeight, () => ({ kind: "isolate", ms: ms() })],
        [faultWeight, () => ({ kind: "killNode", node: dice.below(3), ms: ms() })],
      ]),
    };
  },

  run({ setup, steps }, { seed, count }) {
    const { size } = setup;
    const settings = { "share.coordinator.state.topic.replication.factor": String(size) };
    ClientCluster.run(
      { seed, size, settings, print: process.env.MODEL_TRACE ? console.log : null },
      async (cluster) => {
        const queue = new Queue(cluster, setup, count);
        const topics = [{ topic: "t", numPartitions: PARTITIONS, replicationFactor: size }];
        await cluster.process().kafka.admin().createTopics({ topics });
        if (setup.limit !== null)
          await alterConfigs(cluster.site.client, "group", "jobs", [["share.delivery.count.limit", `${setup.limit}`]]);
        await queue.producer.connect();
        await queue.join();
        for (const step of steps) await queue[step.kind](step);
        await queue.finish();
      },
    );
  },
};

modelTest("every job is done, or rejected by its handler", model, {
  seeds: 6,
  longSeeds: 40,
  mustReach: [
    "long done",
    "failsTwice done",
    "rejected",
    "no worker",
    "retried without a limit",
    "given up at the limit",
  ],
});
