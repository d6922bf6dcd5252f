/** Small HTTP requests: what each costs the node, and what 64 readers at once do to it. */
import { createTopic } from "../admin.ts";
import { processSeconds } from "../measure.ts";
import { lightLatencies } from "../scale/neighbours.ts";
import { generate } from "../subject.ts";
import { type Bed, request } from "./records.ts";

const REQUESTS = 3_000;
const READERS = 64;
const LOAD_MS = 3_000;

export interface ReadersJob {
  readonly url: string;
  readonly readers: number;
  readonly ms: number;
}

export interface ReadersResult {
  readonly served: number;
  readonly rejected: number;
}

export async function measureRequests({ bootstrap, origin, pid }: Bed): Promise<Record<string, string>> {
  const url = `${origin}/api/v1/topics/light/records`;
  const writing = (count: number): RequestInit => ({
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ records: Array(count).fill({ value: "x".repeat(100) }) }),
  });
  await createTopic(bootstrap, "light", 1);
  await request(url, writing(1_000));
  const requests: Record<string, () => Promise<Response>> = {
    "/healthz": () => request(`${origin}/healthz`),
    "a read of one record": () => request(`${url}?limit=1`),
    "a write of one record": () => request(url, writing(1)),
  };
  const figures: Record<string, string> = {};
  for (const [name, send] of Object.entries(requests)) {
    const cpuMs = async (): Promise<number> => {
      const before = processSeconds(pid);
      for (let count = 0; count < REQUESTS; count++) await (await send()).bytes();
      return (1_000 * (processSeconds(pid) - before)) / REQUESTS;
    };
    await cpuMs();
    figures[name] = `${(await cpuMs()).toFixed(2)} ms of CPU`;
  }
  const latency = async (): Promise<string> => {
    const { p50Ms, p99Ms } = await lightLatencies(bootstrap, LOAD_MS);
    return `p50 ${p50Ms.toFixed(2)} ms, p99 ${p99Ms.toFixed(2)} ms`;
  };
  figures["a Kafka producer alone"] = await latency();
  for (const limit of [10, 1_000]) {
    const job: ReadersJob = { url: `${url}?limit=${limit}`, readers: READERS, ms: LOAD_MS };
    const [{ served, rejected }, beside] = await Promise.all([generate<ReadersResult>("readers.ts", job), latency()]);
    figures[`${READERS} readers of ${limit} records`] = `${served} served, ${rejected} rejected`;
    figures[`the producer beside those of ${limit}`] = beside;
  }
  return figures;
}
