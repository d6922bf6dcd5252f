/** A share group whose jobs wait through each step of the day. */
import { alterConfigs } from "../../../src/client/admin/configs.ts";
import type { Client } from "../../../src/client/client.ts";
import { ShareConsumer } from "../../../src/client/consumer/share-consumer.ts";
import type { ConsumerRecord } from "../../../src/client/requests/fetched-records.ts";
import { compareRows, type Findings } from "../../../tests/harness/rows.ts";
import { newTopic, transactor } from "../../../tests/harness/topics.ts";
import { TIMEOUT_MS } from "../../../tests/harness/wait.ts";
import type { UsedDeployment } from "./deployment.ts";
import { PARTITIONS } from "./used-state.ts";

const NAME = "jobs";
const JOBS_OF_PARTITION = 5;

interface Worker {
  readonly client: Client;
  readonly consumer: ShareConsumer;
}

const jobOf = ({ value, partition }: ConsumerRecord): string => `${Buffer.from(value ?? [])} of partition ${partition}`;

export class Jobs {
  readonly #deployment: UsedDeployment;
  #count = 0;
  /** A worker that is busy with some jobs of each partition during the step, and has accepted those in between. */
  #busy: (Worker & { readonly held: string[] }) | null = null;

  constructor(deployment: UsedDeployment) {
    this.#deployment = deployment;
  }

  async add(): Promise<void> {
    const { client, plan } = this.#deployment;
    if (this.#count === 0) {
      await newTopic(client, NAME, PARTITIONS, {}, plan.nodes);
      await alterConfigs(client, "group", NAME, [["share.auto.offset.reset", "earliest"]]);
    }
    const worker = await this.#join();
    const held: string[] = [];
    this.#busy = { ...worker, held };
    // A fetch carries the acknowledgements that were made before it was sent. One may be in flight already, so they
    // are stored once two further jobs have arrived, one after the other.
    for (const count of [JOBS_OF_PARTITION, 1, 1]) {
      const jobs = await this.#write(count);
      held.push(...jobs.slice(0, PARTITIONS));
      const differences = compare(jobs, await receive(worker.consumer, jobs, held));
      if (differences.length > 0) throw new Error(differences.join("; "));
    }
  }

  /**
   * The busy worker leaves, and another one must get the jobs that it held, and new ones. An accepted job
   * that comes again would be ahead of them in its partition.
   */
  async work(): Promise<string[]> {
    const busy = this.#busy;
    if (busy === null) return [];
    this.#busy = null;
    // The step may have ended its session.
    await busy.consumer.close().catch(() => {});
    busy.client.close();
    const open = [...busy.held, ...(await this.#write(JOBS_OF_PARTITION))];
    const { client, consumer } = await this.#join();
    using _ = { [Symbol.dispose]: () => client.close() };
    const delivered = await receive(consumer, open, []);
    await consumer.close();
    return compare(open, delivered);
  }

  async #join(): Promise<Worker> {
    const client = await this.#deployment.connect({ "group.id": NAME });
    return { client, consumer: new ShareConsumer(client, [NAME], { warn() {} }) };
  }

  async #write(count: number): Promise<string[]> {
    const { bootstrap, access } = this.#deployment;
    using producer = await transactor(bootstrap, NAME, access.properties);
    const jobs: string[] = [];
    for (let n = 0; n < count; n++) {
      const job = `job ${this.#count++}`;
      await producer.send(NAME, job);
      for (let partition = 0; partition < PARTITIONS; partition++) jobs.push(`${job} of partition ${partition}`);
    }
    await producer.end(true);
    return jobs;
  }
}

/** Polls until it has had the wanted jobs, and accepts all but those that it holds. */
async function receive(consumer: ShareConsumer, wanted: readonly string[], held: readonly string[]): Promise<string[]> {
  const [delivered, deadlineMs] = [[] as string[], performance.now() + TIMEOUT_MS];
  while (wanted.some((job) => !delivered.includes(job)) && performance.now() < deadlineMs) {
    for (const record of await consumer.poll(500)) {
      delivered.push(jobOf(record));
      if (!held.includes(jobOf(record))) consumer.acknowledge(record, "accept");
    }
  }
  return delivered;
}

function compare(wanted: readonly string[], delivered: readonly string[]): string[] {
  const findings: Findings = new Map();
  const rowsOf = (jobs: readonly string[]) => jobs.map((id) => ({ id }));
  compareRows(findings, "jobs", ["id"], rowsOf(wanted), rowsOf(delivered));
  return Array.from(findings, ([what, example]) => `${what}: ${example}`);
}
