/** Which schemas the retained records use, and the permanent deletes that this prevents. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { DeleteRecords } from "../../../protocol/generated/delete-records.ts";
import type { Client } from "../../../src/client/client.ts";
import { limits } from "../../../src/services/registry/limits.ts";
import { startHttpCluster } from "../../harness/http.ts";
import { avro, create, framed, produce, registryAt } from "./support.ts";

let cluster: Awaited<ReturnType<typeof startHttpCluster>>;
let client: Client;
let call: ReturnType<typeof registryAt>;
beforeAll(async () => {
  cluster = await startHttpCluster(1);
  client = await cluster.client();
  call = registryAt(cluster.nodes[0].httpUrl);
});
afterAll(async () => {
  await cluster.stop();
  expect(cluster.errors).toEqual([]);
});

const register = async (subject, body) => (await call(`POST /subjects/${subject}/versions`, body)).body;
const usageOf = async (topic) => (await call(`GET /schemas/usage?topic=${topic}`)).body;
const countsOf = async (topic) =>
  (await usageOf(topic)).schemas.map(({ field, id, records }) => `${field} ${id}: ${records}`).sort();
const deleteBefore = (name, offset) =>
  client.send(1, DeleteRecords, { topics: [{ name, partitions: [{ partitionIndex: 0, offset }] }], timeoutMs: 30_000 });

async function purge(path, more = "") {
  await call(`DELETE /subjects/${path}`);
  return (await call(`DELETE /subjects/${path}?permanent=true${more}`)).body;
}

test("counts follow appends and retention, and a version is kept until its last record has gone", async () => {
  await create(client, "orders", {}, 2);
  const [one, two] = [await register("orders-value", avro("O")), await register("orders-value", avro("O", "a"))];
  const header = { key: "__value_schema_id", value: Buffer.from(`01${two.guid.replaceAll("-", "")}`, "hex") };
  await produce(client, "orders", [
    [null, framed(1)],
    [framed(77), framed(1)],
    ["k", null],
    [null, "plain text"],
  ]);
  await produce(client, "orders", [[null, "\x02", [header]]], 1);
  expect(await usageOf("orders")).toEqual({
    topic: "orders",
    complete: true,
    records: 5,
    schemas: [
      { field: "key", id: 77, guid: null, records: 1, versions: [] },
      ...[one, two].map(({ id, guid, version }) => ({
        field: "value",
        id,
        guid,
        records: id === 1 ? 2 : 1,
        versions: [{ subject: "orders-value", version, deleted: false }],
      })),
    ],
  });
  await produce(client, "orders", [[null, framed(1)]]);
  await deleteBefore("orders", 2);
  expect(await countsOf("orders")).toEqual(["value 1: 1", "value 2: 1"]);
  expect((await call("GET /subjects/orders-value/usage")).body.versions[0].topics).toEqual([
    { topic: "orders", records: 1 },
  ]);
  expect(await purge("orders-value/versions/1")).toEqual({
    error_code: 42205,
    message: expect.stringMatching(/topic orders .*force=true/),
  });
  await deleteBefore("orders", 5);
  expect(await purge("orders-value/versions/1")).toBe(1);
  expect((await purge("orders-value")).error_code).toBe(42205);
  expect((await call("PUT /mode/orders-value", { mode: "IMPORT" })).body.error_code).toBe(42205);
  expect(await purge("orders-value", "&force=true")).toEqual([2]);
});

test("a subject that names no topic is looked for in all, and then keeps what it refers to", async () => {
  await create(client, "events");
  await register("shop.Item", avro("Item"));
  const references = [{ name: "Item", subject: "shop.Item", version: 1 }];
  const { id } = await register("shop.Event", { ...avro("Event", { name: "item", type: "Item" }), references });
  await produce(client, "events", [[null, framed(id)]]);
  expect((await purge("shop.Event")).message).toContain("topic events");
  const referrers = "/subjects/shop.Item/versions/1/referencedby?deleted=true";
  expect(await purge("shop.Item")).toMatchObject({ error_code: 42206, message: expect.stringContaining(referrers) });
  expect((await call("DELETE /subjects/shop.Item?permanent=true&force=true")).body.error_code).toBe(42206);
  expect((await call(`GET ${referrers}`)).body).toEqual([id]);
});

test("a subject is deleted permanently if its id lives on under the topic's own subject", async () => {
  await create(client, "parcels");
  const { id } = await register("parcels-value", avro("Parcel"));
  for (const subject of ["shop.Parcel", "parcels-Parcel"]) await register(subject, avro("Parcel"));
  await produce(client, "parcels", [[null, framed(id)]]);
  expect((await purge("parcels-value")).error_code).toBe(42205);
  expect([await purge("shop.Parcel"), await purge("parcels-Parcel")]).toEqual([[1], [1]]);
  expect((await call(`GET /schemas/ids/${id}`)).status).toBe(200);
});

test("a record with the GUID of an earlier release keeps its version", async () => {
  await create(client, "flags");
  await register("flags-value", { schema: '"boolean"', metadata: { properties: { owner: "shop" } } });
  const header = { key: "__value_schema_id", value: Buffer.from("015ac534b882ffeb50a6f1731b518a55bd", "hex") };
  await produce(client, "flags", [[null, "\x01", [header]]]);
  expect((await purge("flags-value")).error_code).toBe(42205);
});

test("a scan that runs out of time refuses the delete, and no record is read twice", async () => {
  await create(client, "large");
  await register("large-value", avro("Large"));
  for (let n = 0; n < 4; n++) await produce(client, "large", [[null, "x".repeat(700_000)]]);
  const { client: own } = cluster.nodes[0].services.schemas.reader;
  const [send, scanMs] = [own.send.bind(own), limits.scanMs];
  const offsets = [];
  const sending = spyOn(own, "send").mockImplementation(async (to, message, request, options) => {
    const response = await send(to, message, request, options);
    if (message.name === "Fetch" && request.topics[0].topic === "large")
      offsets.push(request.topics[0].partitions[0].fetchOffset);
    return response;
  });
  limits.scanMs = 0;
  try {
    expect((await purge("large-value")).message).toContain("not known yet");
    expect(await usageOf("large")).toMatchObject({ complete: false, records: 0 });
  } finally {
    limits.scanMs = scanMs;
  }
  expect(await usageOf("large")).toMatchObject({ complete: true, records: 4 });
  await produce(client, "large", [[null, "more"]]);
  expect(await purge("large-value")).toEqual([1]);
  sending.mockRestore();
  expect(offsets).toEqual([0, 1, 2, 3, 4]);
});
