/** A share group whose jobs wait through each step of the day. */
import { alterConfigs } from "../../../src/client/admin/configs.ts";
import { ShareConsumer } from "../../../src/client/consumer/share-consumer.ts";
import { compareRows, type Findings } from "../../../tests/harness/rows.ts";
import { newTopic, transactor } from "../../../tests/harness/topics.ts";
import { TIMEOUT_MS } from "../../../tests/harness/wait.ts";
import type { UsedDeployment } from "./deployment.ts";
import { PARTITIONS } from "./used-state.ts";

const NAME = "jobs";
const JOBS_OF_PARTITION = 5;

export class Jobs {
  readonly #deployment: UsedDeployment;
  #open: string[] = [];
  #count = 0;

  constructor(deployment: UsedDeployment) {
    this.#deployment = deployment;
  }

  async add(): Promise<void> {
    const { client, bootstrap, access, plan } = this.#deployment;
    if (this.#count === 0) {
      await newTopic(client, NAME, PARTITIONS, {}, plan.nodes);
      await alterConfigs(client, "group", NAME, [["share.auto.offset.reset", "earliest"]]);
    }
    using producer = await transactor(bootstrap, NAME, access.properties);
    for (let n = 0; n < JOBS_OF_PARTITION; n++) {
      const job = `job ${this.#count++}`;
      await producer.send(NAME, job);
      for (let partition = 0; partition < PARTITIONS; partition++) this.#open.push(`${job} of partition ${partition}`);
    }
    await producer.end(true);
  }

  /** Accepts the open jobs. One that was accepted before, and comes again, would be ahead of them in its partition. */
  async work(): Promise<string[]> {
    if (this.#open.length === 0) return [];
    const client = await this.#deployment.connect({ "group.id": NAME });
    using _ = { [Symbol.dispose]: () => client.close() };
    const consumer = new ShareConsumer(client, [NAME], { warn() {} });
    const [open, delivered, deadlineMs] = [this.#open.splice(0), [] as string[], performance.now() + TIMEOUT_MS];
    while (open.some((job) => !delivered.includes(job)) && performance.now() < deadlineMs) {
      for (const record of await consumer.poll(500)) {
        delivered.push(`${Buffer.from(record.value ?? [])} of partition ${record.partition}`);
        consumer.acknowledge(record, "accept");
      }
    }
    await consumer.close();
    const findings: Findings = new Map();
    const rowsOf = (jobs: readonly string[]) => jobs.map((id) => ({ id }));
    compareRows(findings, "jobs", ["id"], rowsOf(open), rowsOf(delivered));
    return Array.from(findings, ([what, example]) => `${what}: ${example}`);
  }
}
