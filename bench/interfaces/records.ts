/** Each interface that moves records, and the kcat that does the same work. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Records } from "../../src/services/http/api-types.ts";
import { createTopic, deleteTopic, endOffsets } from "../admin.ts";
import { processSeconds } from "../measure.ts";
import { countLines, inTerminal, spentBy } from "./process-time.ts";
import { ORDER_SCHEMA, type Shape, writeLines } from "./shapes.ts";

export interface Bed {
  readonly bootstrap: string;
  readonly origin: string;
  /** Of the node. */
  readonly pid: number;
  /** The launcher of the package. */
  readonly odradek: string;
  readonly directory: string;
}

/** Each returns CPU seconds. */
export interface Pair {
  readonly name: string;
  /** The CPU time is the node's, not a command's. */
  readonly isServed?: boolean;
  ours(): Promise<number>;
  kcat(): Promise<number>;
}

const PAGE_RECORDS = 1_000;
/** Of an event: its id, its data and an empty line. A tail begins with an id and an empty line. */
const EVENT_LINES = 3;
const PROXY_TYPE = "application/vnd.kafka.v2+json";

export async function request(url: string, init: RequestInit = {}): Promise<Response> {
  const response = await fetch(url, init);
  if (!response.ok) throw new Error(`${url} failed with status ${response.status}: ${await response.text()}`);
  return response;
}

const jsonOf = async <Value>(response: Promise<Response>): Promise<Value> => (await response).json() as Promise<Value>;

const post = (url: string, type: string, body: object): Promise<Response> =>
  request(url, { method: "POST", headers: { "content-type": type }, body: JSON.stringify(body) });

async function createFor({ bootstrap, origin }: Bed, topic: string, shape: Shape): Promise<void> {
  await createTopic(bootstrap, topic, shape.partitions);
  if (shape.hasSchema)
    await post(`${origin}/subjects/${topic}-value/versions`, "application/json", { schema: ORDER_SCHEMA });
}

/** Fills the shape's topic with `count` records. */
export async function pairsOf(bed: Bed, shape: Shape, count: number): Promise<Pair[]> {
  const { bootstrap, origin, pid, directory } = bed;
  const topic = shape.name;
  const file = join(directory, "lines");
  const keys = shape.hasKeys ? '-K "\\t"' : "";
  const odradek = (words: string): string => `${bed.odradek} ${words} --bootstrap-server ${bootstrap}`;
  const consume = (words: string): string => odradek(`consume ${topic} --exit ${words}`);
  const kcatConsume = (words: string): string => `kcat -C -b ${bootstrap} -t ${topic} -e -q ${words}`;
  const kcatProduce = (to: string): string => `kcat -P -b ${bootstrap} -t ${to} -z ${shape.codec} ${keys}`;
  const compression = `--command-config ${join(directory, "client.properties")}`;
  const produce = (to: string): string => `${odradek(`produce ${to} ${keys} ${compression}`)} < ${file}`;
  const printing = (line: string) => async (): Promise<number> => (await spentBy(line, count)).cpuSeconds;
  let copies = 0;
  const writing = (lineFor: (to: string) => string) => async (): Promise<number> => {
    const to = `${topic}-${copies++}`;
    await createFor(bed, to, shape);
    const { cpuSeconds } = await spentBy(lineFor(to));
    const stored = await endOffsets(bootstrap, to, shape.partitions);
    if (stored !== count) throw new Error(`${lineFor(to)} stored ${stored} records, not ${count}`);
    await deleteTopic(bootstrap, to);
    return cpuSeconds;
  };
  const serving = (read: () => Promise<number>) => async (): Promise<number> => {
    const before = processSeconds(pid);
    const received = await read();
    if (received !== count) throw new Error(`A read of ${topic} got ${received} records, not ${count}`);
    return processSeconds(pid) - before;
  };
  writeLines(file, shape, count);
  writeFileSync(join(directory, "client.properties"), `compression.type=${shape.codec}\n`);
  await createFor(bed, topic, shape);
  await spentBy(shape.hasSchema ? produce(topic) : `${kcatProduce(topic)} < ${file}`);

  // kcat has no Avro encoder, and Debian builds it without the decoder. It moves the same orders as JSON text.
  const peerTopic = shape.hasSchema ? `${topic}-as-text` : topic;
  if (shape.hasSchema) {
    await createTopic(bootstrap, peerTopic, shape.partitions);
    await spentBy(`${kcatProduce(peerTopic)} < ${file}`);
  }
  const peer = (words: string): string => kcatConsume(words).replace(`-t ${topic}`, `-t ${peerTopic}`);
  const kcatJson = printing(peer("-J"));
  const records = `${origin}/api/v1/topics/${topic}/records?from=earliest${shape.hasSchema ? "&decode=true" : ""}`;
  return [
    { name: "`consume`", ours: printing(consume(keys)), kcat: printing(peer(keys)) },
    { name: "`consume`, terminal", ours: printing(inTerminal(consume(keys))), kcat: printing(inTerminal(peer(keys))) },
    { name: "`consume --json`", ours: printing(consume("--json")), kcat: kcatJson },
    { name: "`search`, all records", ours: printing(odradek(`search ${topic}`)), kcat: kcatJson },
    { name: "`produce`", ours: writing(produce), kcat: writing((to) => `${kcatProduce(to)} < ${file}`) },
    {
      name: "`replay`",
      ours: writing((to) => odradek(`replay ${topic} --to ${to} ${compression}`)),
      kcat: writing((to) => `${peer(keys)} | ${kcatProduce(to)}`),
    },
    { name: "HTTP pages of 1,000", isServed: true, ours: serving(() => readPages(records)), kcat: kcatJson },
    { name: "HTTP tail", isServed: true, ours: serving(() => readTail(records, count)), kcat: kcatJson },
    { name: "HTTP export", isServed: true, ours: serving(() => readExport(origin, topic, count)), kcat: kcatJson },
    {
      name: "REST Proxy consumer",
      isServed: true,
      ours: serving(() => readProxied(origin, shape, count)),
      kcat: kcatJson,
    },
  ];
}

async function readPages(url: string): Promise<number> {
  let received = 0;
  for (let cursor = ""; ;) {
    const page = await jsonOf<Records>(request(`${url}&limit=${PAGE_RECORDS}${cursor}`));
    received += page.records.length;
    if (page.stopped === "end") return received;
    cursor = `&cursor=${page.cursor}`;
  }
}

async function readTail(url: string, count: number): Promise<number> {
  const { body } = await request(url, { headers: { accept: "text/event-stream" } });
  const lines = await countLines(body as ReadableStream<Uint8Array>, 2 + EVENT_LINES * count);
  return Math.min(count, Math.floor(lines / EVENT_LINES));
}

async function readExport(origin: string, topic: string, count: number): Promise<number> {
  const bytes = await (await request(`${origin}/api/v1/topics/${topic}/search?limit=${count}`)).bytes();
  const last = Buffer.from(bytes.subarray(bytes.lastIndexOf(0x0a, -2) + 1));
  return JSON.parse(last.toString()).summary.matches;
}

async function readProxied(origin: string, shape: Shape, count: number): Promise<number> {
  const format = shape.hasSchema ? "avro" : "binary";
  const settings = { format, "auto.offset.reset": "earliest", "auto.commit.enable": "false" };
  const { base_uri: instance } = await jsonOf<{ base_uri: string }>(
    post(`${origin}/consumers/bench`, PROXY_TYPE, settings),
  );
  const partitions = Array.from({ length: shape.partitions }, (_, partition) => ({ topic: shape.name, partition }));
  await post(`${instance}/assignments`, PROXY_TYPE, { partitions });
  const headers = { accept: `application/vnd.kafka.${format}.v2+json` };
  let received = 0;
  while (received < count) received += (await jsonOf<unknown[]>(request(`${instance}/records`, { headers }))).length;
  await request(instance, { method: "DELETE" });
  return received;
}
