/** One node: a light producer beside a heavy client, and thousands of parked fetches that end at once. */
import { AlterClientQuotas } from "../../protocol/generated/alter-client-quotas.ts";
import { RecordBatchBuilder } from "../../protocol/records/builder.ts";
import { createTopic } from "../admin.ts";
import { LoadConnection } from "../client.ts";
import { fetchFrame, isProduceError, produceFrame } from "../frames.ts";
import { type Latencies, latenciesOf } from "../measure.ts";
import { type NeighbourJob, startNeighbour } from "./neighbour.ts";
import { connect, count, oneRecord, produce, send } from "./requests.ts";
import type { Scenario, ScenarioRun } from "./scenario.ts";

const LOAD_MS = 3_000;
const PAUSE_MS = 2;
const BACKLOG = { partitions: 24, offsets: 20 };
const BACKLOG_BATCH_BYTES = 1_040_000;
const CONNECTS_AT_A_TIME = 40;
/** For the node to read what has been sent. */
const SETTLE_MS = 1_000;

/** One acks=1 record at a time, with a pause after each. */
export async function lightLatencies(bootstrap: string, ms: number, pauseMs = PAUSE_MS): Promise<Latencies> {
  const { frame } = produceFrame("light", 0, { acks: 1, records: 1, valueBytes: 100 });
  const latencies: number[] = [];
  let due: Uint8Array | null = null;
  let response = Promise.withResolvers<number>();
  const connection = await LoadConnection.connect({
    bootstrap,
    inFlight: 1,
    next: () => due,
    answered: (answer, latencyMs) => {
      due = null;
      if (isProduceError(answer)) response.reject(new Error("The light producer's record was rejected"));
      else response.resolve(latencyMs);
    },
  });
  for (const untilMs = performance.now() + ms; performance.now() < untilMs; await Bun.sleep(pauseMs)) {
    response = Promise.withResolvers();
    due = frame;
    connection.pump();
    latencies.push(await response.promise);
  }
  connection.close();
  return latenciesOf(latencies);
}

/** Returns the job that reads it. */
async function writeBacklog(run: ScenarioRun, bootstrap: string): Promise<NeighbourJob> {
  const wire = await connect(run, bootstrap);
  await createTopic(bootstrap, "backlog", BACKLOG.partitions);
  const builder = new RecordBatchBuilder({ codec: "none" });
  builder.append(Date.now(), null, new Uint8Array(BACKLOG_BATCH_BYTES));
  const batch = builder.build();
  for (let n = 0; n < BACKLOG.offsets * BACKLOG.partitions; n++) {
    await produce(wire, "backlog", [batch], n % BACKLOG.partitions);
  }
  return { kind: "backlog", bootstrap, topic: "backlog", ...BACKLOG };
}

async function measureNeighbours(run: ScenarioRun): Promise<void> {
  const { bootstrap } = await run.node();
  const wire = await connect(run, bootstrap);
  for (const topic of ["light", "gzip"]) await createTopic(bootstrap, topic, 1);
  const reader = await writeBacklog(run, bootstrap);
  await lightLatencies(bootstrap, LOAD_MS, 0);

  const light = async (what: string, job: NeighbourJob | null): Promise<void> => {
    const stop = job === null ? null : await startNeighbour(job);
    if (stop !== null) run.defer(stop);
    const { p50Ms, p99Ms, maxMs } = await lightLatencies(bootstrap, LOAD_MS);
    const load = `light producer ${what}`;
    run.record({ load, unit: "ms, p50", value: p50Ms });
    run.record({ load, unit: "ms, p99", value: p99Ms, stallMs: maxMs });
    if (stop !== null) run.record({ load, unit: "heavy requests/s", value: ((await stop()) * 1_000) / LOAD_MS });
  };
  const gzip = (megabytes: number): NeighbourJob => ({ kind: "gzip", bootstrap, topic: "gzip", megabytes });
  await light("alone", null);
  await light("beside a backlog reader", reader);
  if (run.kind === "odradek") {
    // The baseline: the producer's node serves no reader, and shares only the cores with it.
    const other = await run.node();
    await light("beside a backlog reader of another node", await writeBacklog(run, other.bootstrap));
    await other.stop();
  }
  await light("beside gzip batches of 8 MB", gzip(8));
  await light("beside gzip batches of 60 MB", gzip(60));
  const entity = [{ entityType: "client-id", entityName: "another" }];
  const entries = [{ entity, ops: [{ key: "request_percentage", value: 50, remove: false }] }];
  const altered = await send(wire, AlterClientQuotas, 1, { entries, validateOnly: false });
  if (altered.entries[0]?.errorCode !== 0) throw new Error("The quota was not set");
  await light("beside the same, while a quota is set", gzip(60));
}

async function measureParked(run: ScenarioRun): Promise<void> {
  const node = await run.node();
  const { bootstrap } = node;
  const wire = await connect(run, bootstrap);
  for (const fetches of [1_000, 10_000]) {
    const topic = `parked-${fetches}`;
    await createTopic(bootstrap, topic, 1);
    // After its first response, each connection parks again at offset 1.
    const shape = { partitionMaxBytes: 1 << 20, maxWaitMs: 120_000, minBytes: 1 };
    const frames = [0, 1].map((offset) => fetchFrame(topic, 0, offset, shape));
    const connections: LoadConnection[] = [];
    const closeAll = (): void => {
      for (const connection of connections.splice(0)) connection.close();
    };
    run.defer(closeAll);
    const woken = Promise.withResolvers<void>();
    let responses = 0;
    const answered = (): void => {
      if (++responses === fetches) woken.resolve();
    };
    const park = async (): Promise<void> => {
      const unsent = [...frames];
      const connection = await LoadConnection.connect({
        bootstrap,
        inFlight: 1,
        next: () => unsent.shift() ?? null,
        answered,
      });
      connections.push(connection);
      connection.pump();
    };
    while (connections.length < fetches) await Promise.all(Array.from({ length: CONNECTS_AT_A_TIME }, park));
    await Bun.sleep(SETTLE_MS);
    const wake = await run.observe(node, () => Promise.all([produce(wire, topic, [oneRecord()]), woken.promise]));
    const load = `${count(fetches)} parked fetches`;
    run.record({ load: `${load}: one record wakes all`, unit: "s", value: wake.seconds, stallMs: wake.stallMs });
    await Bun.sleep(SETTLE_MS);
    const { cpuSeconds, stallMs } = await run.observe(node, () => {
      closeAll();
      return Bun.sleep(SETTLE_MS);
    });
    run.record({ load: `${load}: all connections close`, unit: "s of CPU", value: cpuSeconds, stallMs });
  }
}

export const neighbourScenarios: readonly Scenario[] = [
  { name: "neighbours", kinds: ["odradek", "apache"], limitSeconds: 120, measure: measureNeighbours },
  { name: "parked-fetches", kinds: ["odradek", "apache"], limitSeconds: 120, measure: measureParked },
];
