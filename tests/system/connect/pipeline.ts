/** A broker and a standalone worker that runs a source and a sink, for the tests that kill it. */
import { join } from "node:path";
import { FileOffsetStore } from "../../../src/connect/worker/offsets/file-store.ts";
import type { OffsetTable } from "../../../src/connect/worker/offsets/offset-store.ts";
import { startOdradek } from "../../harness/brokers.ts";
import { type ConnectWorker, startConnectWorker } from "../../harness/connect-worker.ts";
import { temporary } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";

type Settings = Readonly<Record<string, string>>;

export interface Pipeline {
  readonly bootstrap: string;
  /** The one that runs now. */
  worker(): ConnectWorker;
  killAndRestart(): Promise<void>;
  /** Returns the source offsets from which the new worker resumes. */
  restart(signal: "SIGTERM" | "SIGKILL"): Promise<OffsetTable>;
  /** Throws with the trace of a task that fails meanwhile. */
  until(holds: () => Promise<boolean>, intervalMs?: number): Promise<unknown>;
  dispose(): Promise<void>;
}

export async function startPipeline(connectors: readonly Settings[], workerSettings: Settings = {}): Promise<Pipeline> {
  const broker = await startOdradek({ settings: { "num.partitions": "3", "group.initial.rebalance.delay.ms": "0" } });
  const directory = temporary("pipeline");
  const settings = {
    "consumer.session.timeout.ms": 6000,
    "consumer.heartbeat.interval.ms": 1000,
    "consumer.metadata.max.age.ms": 1000,
    "offset.flush.interval.ms": 2000,
    ...workerSettings,
  };
  const start = () =>
    startConnectWorker({
      kind: "odradek",
      mode: "standalone",
      bootstrap: broker.bootstrap,
      directory: directory.path,
      settings,
      connectors,
    });
  let worker = await start().catch(async (error) => {
    await broker.dispose();
    throw error;
  });
  const restart: Pipeline["restart"] = async (signal) => {
    await worker.end(signal);
    const offsets = new FileOffsetStore(join(directory.path, "connect.offsets"));
    await offsets.start();
    worker = await start();
    return offsets.table;
  };
  return {
    bootstrap: broker.bootstrap,
    worker: () => worker,
    async killAndRestart() {
      await worker.end("SIGKILL");
      worker = await start();
    },
    restart,
    until: (holds, intervalMs = 250) =>
      until(async () => {
        const status = JSON.stringify((await worker.request("GET", "/connectors?expand=status")).body);
        if (status.includes('"FAILED"')) throw new Error(status);
        return holds();
      }, intervalMs),
    async dispose() {
      await worker.end("SIGKILL");
      await broker.dispose();
      directory.remove();
    },
  };
}
