/** A sample topic in Avro, with two versions of its schema in the registry. */
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { text as textOf } from "node:stream/consumers";
import type { SampleTopic } from "./shop.ts";

const NAME = "shipments";
const carriers = ["rail", "road", "river"];

const first = [
  { name: "order", type: "string" },
  { name: "city", type: "string" },
];
const second = [...first, { name: "carrier", type: "string", default: "road" }];

/** Registers the schemas through the HTTP listener. */
export async function shipmentsTopic(httpUrl: string): Promise<SampleTopic> {
  await register(httpUrl, first);
  const prefix = Buffer.alloc(5);
  prefix.writeInt32BE(await register(httpUrl, second), 1);
  return {
    name: NAME,
    partitions: 2,
    recordsPerSecond: 2,
    record(sequence) {
      const order = `order-${10_000 + sequence}`;
      const fields = [order, sequence % 2 === 0 ? "Prague" : "Vienna", carriers[sequence % carriers.length] as string];
      return { key: Buffer.from(order), value: Buffer.concat([prefix, ...fields.map(avroString)]) };
    },
  };
}

/** Of ASCII text under 64 characters, whose length takes one byte. */
const avroString = (text: string): Buffer => Buffer.concat([Buffer.of(2 * text.length), Buffer.from(text)]);

/** Resolves with the schema's id. */
async function register(httpUrl: string, fields: readonly object[]): Promise<number> {
  const schema = JSON.stringify({ type: "record", name: "Shipment", namespace: "shop", fields });
  const options = { method: "POST", headers: { "content-type": "application/json" } };
  const sent = request(`${httpUrl}/subjects/${NAME}-value/versions`, options).end(JSON.stringify({ schema }));
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  const body = await textOf(response);
  if (response.statusCode !== 200) throw new Error(`The schema registry responded with ${body}`);
  return JSON.parse(body).id;
}
