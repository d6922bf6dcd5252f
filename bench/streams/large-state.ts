/**
 * `npm run bench -- streams state [MB]`: fills a table, restarts the application, and updates 140,000 random keys at
 * 5,000 a second. The bytes written include a clean shutdown, so that nothing is left in memory uncounted.
 */
import { randomBytes } from "node:crypto";
import { Prng } from "../../base/prng.ts";
import { createTopic } from "../../src/client/admin/topics.ts";
import type { Client } from "../../src/client/client.ts";
import { Producer } from "../../src/client/producer/producer.ts";
import { root, temporary } from "../../tests/harness/place.ts";
import { peakResidentMb } from "../measure.ts";
import { writtenMb } from "./process-usage.ts";

const PARTITIONS = 4;
/** Of the rows that fill the table. */
const ROW_BYTES = 1_000;
const UPDATE_BYTES = 100;
const UPDATES = 140_000;
const UPDATES_PER_MS = 5;
const QUIET_MS = 3_000;

interface Program extends AsyncDisposable {
  readonly pid: number;
  /** The next number that it prints. */
  next(): Promise<number>;
  /** The process stays, so that its counters can be read. */
  close(): Promise<void>;
}

function launch(command: readonly string[]): Program {
  const child = Bun.spawn([...command], { cwd: root, stdin: "pipe", stderr: "ignore" });
  const [reader, numbers] = [child.stdout.getReader(), [] as number[]];
  const next = async (): Promise<number> => {
    while (numbers.length === 0) {
      const { value } = await reader.read();
      if (value === undefined) throw new Error(`${command.join(" ")} exited with ${await child.exited}`);
      numbers.push(
        ...(
          Buffer.from(value)
            .toString()
            .match(/^[\d.]+$/gm) ?? []
        ).map(Number),
      );
    }
    return numbers.shift() as number;
  };
  return {
    pid: child.pid,
    next,
    async close() {
      child.stdin.write("\n");
      await child.stdin.flush();
      await next();
    },
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await child.exited;
    },
  };
}

class Input {
  readonly #producer: Producer;
  readonly #topic: string;

  constructor(producer: Producer, topic: string) {
    this.#producer = producer;
    this.#topic = topic;
  }

  /** Consecutive rows have keys that lie far apart. */
  async write(row: number, bytes: number): Promise<void> {
    const key = `key${(Math.imul(row, 0x9e3779b1) >>> 0).toString(16)}`;
    const value = randomBytes(bytes * 0.75).toString("base64");
    if (!this.#send(key, value, row % PARTITIONS)) await this.#producer.waitForSpace();
  }

  /** Waits until all is processed. Resolves with the longest time between two records since the last call. */
  async drain(program: Program): Promise<number> {
    for (let partition = 0; partition < PARTITIONS; partition++) this.#send("#", "", partition);
    await this.#producer.flush();
    let longestMs = 0;
    for (let partition = 0; partition < PARTITIONS; partition++) longestMs = Math.max(longestMs, await program.next());
    return longestMs;
  }

  #send(key: string, value: string, partition: number): boolean {
    const record = { timestamp: Date.now(), key: Buffer.from(key), value: Buffer.from(value) };
    const check = (error: Error | null): void => {
      if (error !== null) throw error;
    };
    return this.#producer.send(this.#topic, record, check, partition);
  }
}

/** Resolves with the peak memory in MB. */
async function fill(command: readonly string[], input: Input, rows: number): Promise<number> {
  await using program = launch(command);
  for (let row = 0; row < rows; row++) await input.write(row, ROW_BYTES);
  await input.drain(program);
  await program.close();
  return peakResidentMb(program.pid);
}

async function update(command: readonly string[], input: Input, rows: number): Promise<Record<string, number>> {
  await using program = launch(command);
  await input.drain(program);
  // Compactions that the filling has left over must not count.
  let beforeMb = -1;
  while (writtenMb(program.pid) - beforeMb > 0.5) {
    beforeMb = writtenMb(program.pid);
    await Bun.sleep(QUIET_MS);
  }
  const [random, startMs] = [new Prng(1), performance.now()];
  for (let sent = 0; sent < UPDATES; sent++) {
    if (sent > (performance.now() - startMs) * UPDATES_PER_MS) await Bun.sleep(10);
    await input.write(random.below(rows), UPDATE_BYTES);
  }
  const stallMs = await input.drain(program);
  await program.close();
  return {
    "written (MB)": writtenMb(program.pid) - beforeMb,
    "longest stall (ms)": stallMs,
    "peak memory (MB)": peakResidentMb(program.pid),
  };
}

export async function largeState(
  client: Client,
  id: string,
  program: readonly string[],
  stateMb: number,
): Promise<Record<string, number>> {
  const name = `${id}-in`;
  await createTopic(client, { name, numPartitions: PARTITIONS, replicationFactor: 1, assignments: [], configs: [] });
  const producer = await Producer.create(client);
  await producer.prepare(name);
  const [input, state, rows] = [new Input(producer, name), temporary("streams-bench"), (stateMb * 1e6) / ROW_BYTES];
  const command = [...program, client.properties.string("bootstrap.servers") as string, id, state.path];
  try {
    const fillingMb = await fill(command, input, rows);
    return { ...(await update(command, input, rows)), "peak memory while filling (MB)": fillingMb };
  } finally {
    state.remove();
  }
}
