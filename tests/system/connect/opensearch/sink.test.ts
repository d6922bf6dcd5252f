import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { deleteTopics } from "../../../../src/client/admin/topics.ts";
import { ClientProperties } from "../../../../src/client/properties.ts";
import { elasticsearch, opensearch } from "../../../../src/connect/connectors/search-sink/connector.ts";
import { recordsOf, startSink, structOf, typed } from "../../../../src/connect/connectors/sink-support/testing/sink.ts";
import { decimalSchema } from "../../../../src/connect/values/decimal.ts";
import { TIMESTAMP } from "../../../../src/connect/values/schemas.ts";
import { connect } from "../../../../src/streams/runtime/connection.ts";
import { hasOpenSearch, type OpenSearch, startOpenSearch } from "../../../harness/opensearch.ts";
import { hasPostgres, startPostgres } from "../../../harness/postgres.ts";
import { startPipeline } from "../pipeline.ts";
import { runTutorial } from "../tutorial.ts";

describe.skipIf(!hasOpenSearch() || !hasPostgres())("the sink on OpenSearch", () => {
  let server: OpenSearch;
  beforeAll(async () => {
    server = await startOpenSearch();
  }, 200_000);
  afterAll(() => server?.dispose());

  const start = (settings = {}, connector = elasticsearch) =>
    startSink(connector, {
      "connection.url": server.url,
      "behavior.on.null.values": "delete",
      "test.topic.id": "first",
      ...settings,
    });
  const keyed = (topic, ...pairs) =>
    recordsOf(
      topic,
      pairs.map(([key, value]) => ({ key, value })),
    );

  test("records that are delivered again never take a document back in time", async () => {
    const { deliver } = await start();
    const records = keyed("Replay", ["a", { n: 1 }], ["b", { n: 1 }], ["a", { n: 2 }], ["b", null], ["absent", null]);
    await deliver(records);
    await deliver(records.slice(0, 2));
    expect(await server.documents("replay")).toEqual({ a: { n: 2 } });
  });

  test("a record after a delete by hand is stored, and one whose id has moved is reported", async () => {
    const { deliver, seen } = await start();
    const records = keyed("moved", ["b", {}], ["b", {}], ["a", { n: 1 }], ["a", { n: 2 }]);
    await deliver(records.slice(0, 3));
    await server.request("DELETE", "/moved/_doc/a");
    await deliver(records.slice(3));
    expect(await server.documents("moved")).toEqual({ a: { n: 2 }, b: {} });
    await deliver([{ ...records[0], origin: { topic: "moved", partition: 1, offset: 0 } }]);
    expect(seen.warning).toContain("than offset 0 of moved-1");
  });

  test("each rejected document is a dead letter, and the others are written", async () => {
    const { deliver, seen } = await start({ "errors.tolerance": "all" });
    await deliver(
      keyed(
        "bad",
        [1, { n: 1 }],
        [2, { n: "text" }],
        [3, { n: { a: 1 } }],
        [4, { s: "x".repeat(3 << 20) }],
        [5, { _id: 1 }],
        [6, { n: 6 }],
      ),
    );
    expect(seen.rejected.map(({ offset }) => offset)).toEqual([1, 2, 3, 4]);
    expect(await server.documents("bad")).toEqual({ 1: { n: 1 }, 6: { n: 6 } });
  });

  test("an upsert keeps the fields that it lacks or that the source did not send", async () => {
    const { deliver } = await start({ "index.write.method": "upsert" }, opensearch);
    await deliver(
      keyed(
        "merged",
        ["a", { x: 1, large: "text" }],
        ["a", { y: 2, large: "__debezium_unavailable_value" }],
        ["b", { x: 1 }],
        ["b", null],
      ),
    );
    expect(await server.documents("merged")).toEqual({ a: { x: 1, y: 2, large: "text" } });
  });

  test("a new index gets its mapping from the schema", async () => {
    const counts = typed("map", undefined, { keySchema: typed("int32"), valueSchema: typed("string") });
    const valueSchema = structOf({ price: decimalSchema(2), at: TIMESTAMP, small: typed("int8"), counts });
    const value = { price: Uint8Array.of(1, 0), at: 1000, small: 1, counts: new Map([[1, "a"]]) };
    await (await start()).deliver(recordsOf("typed", [{ key: 0 }, { key: 1, value, valueSchema }]));
    expect(await server.documents("typed")).toEqual({
      1: { price: 2.56, at: 1000, small: 1, counts: [{ key: 1, value: "a" }] },
    });
    const { mappings } = (await server.request("GET", "/typed/_mapping")).typed;
    expect(mappings.properties).toMatchObject({
      price: { type: "double" },
      at: { type: "date" },
      small: { type: "byte" },
    });
    expect(mappings._meta).toEqual({ odradek_topic_ids: { typed: "first" } });
  });

  test("a data stream gets each record once, with a timestamp", async () => {
    const settings = {
      "data.stream.type": "LOGS",
      "data.stream.dataset": "app",
      "data.stream.timestamp.field": "at",
      "key.ignore": "true",
      "behavior.on.null.values": "ignore",
    };
    const { deliver } = await start(settings);
    const records = recordsOf("web", [{ value: { at: 5 } }, { value: {}, timestamp: 7 }]);
    await deliver(records);
    await deliver(records);
    expect(await server.documents("logs-app-web")).toEqual({
      "web+0+0": { at: 5, "@timestamp": 5 },
      "web+0+1": { "@timestamp": 7 },
    });
    expect((await server.request("GET", "/_data_stream/logs-app-web")).data_streams).toHaveLength(1);
    await expect((await start({ ...settings, "test.topic.id": "second" })).deliver(records)).rejects.toThrow(
      "an earlier topic",
    );
  });

  test("an index that is blocked for its disk is retried, and a closed one fails the task", async () => {
    const { task, deliver, seen } = await start({ "errors.tolerance": "all" });
    const records = keyed("full", ["a", { n: 1 }], ["b", { n: 1 }], ["c", { n: 1 }]);
    await deliver(records.slice(0, 1));
    await server.request("PUT", "/full/_settings", { "index.blocks.read_only_allow_delete": true });
    await expect(task.put(records.slice(1, 2))).rejects.toMatchObject({
      name: "RetriableError",
      message: expect.stringContaining("429"),
    });
    await server.request("PUT", "/full/_settings", { "index.blocks.read_only_allow_delete": null });
    await deliver(records.slice(1, 2));
    expect(Object.keys(await server.documents("full"))).toEqual(["a", "b"]);
    await server.request("POST", "/full/_close");
    await expect(deliver(records.slice(2))).rejects.toThrow("index_closed_exception");
    expect(seen.rejected).toEqual([]);
  });

  test("the tutorial prints the documents that it shows", async () => {
    const steps = ["1. Write some records", "2. Start the connector", "3. Clean up"];
    const { printed, shown } = await runTutorial({
      page: "docs/connect/search-sink.md",
      steps,
      replacements: [[/http:\/\/localhost:9200/g, server.url]],
    });
    expect(printed).toBe(shown);
  });

  test("an index ends equal to its PostgreSQL table after kills, and a new topic of the same name fails the task", async () => {
    const database = await startPostgres();
    await database.query(
      "CREATE TABLE items (id int PRIMARY KEY, n int); INSERT INTO items SELECT g, 0 FROM generate_series(1, 5000) g",
    );
    const pipeline = await startPipeline([
      {
        name: "source",
        "connector.class": "PostgresConnector",
        ...database.sourceSettings,
        "topic.prefix": "shop",
        "retriable.restart.connector.wait.ms": "500",
      },
      {
        name: "sink",
        "connector.class": "ElasticsearchSinkConnector",
        "topics.regex": "shop.*",
        "connection.url": server.url,
        "behavior.on.null.values": "delete",
        transforms: "unwrap,id",
        "transforms.unwrap.type": "io.debezium.transforms.ExtractNewRecordState",
        "transforms.id.type": "org.apache.kafka.connect.transforms.ExtractField$Key",
        "transforms.id.field": "id",
      },
    ]);
    const change = (round) =>
      database.query(`UPDATE items SET n = n + 1 WHERE id % 3 = ${round % 3};
      DELETE FROM items WHERE id % 50 = ${round};
      UPDATE items SET id = id + 10000 WHERE id % 50 = ${round + 20}; INSERT INTO items VALUES (${-round}, 0)`);
    const rows = async () =>
      Object.fromEntries(
        (await database.query("SELECT * FROM items")).map(({ id, n }) => [id, { id: Number(id), n: Number(n) }]),
      );
    const isEqual = async () => Bun.deepEquals(await server.documents("shop.public.items"), await rows());
    try {
      await pipeline.until(async () => Object.keys(await server.documents("shop.public.items")).length > 0);
      const faults = [
        pipeline.killAndRestart,
        () => server.end("SIGKILL").then(server.start),
        () => database.kill().then(database.start),
        pipeline.killAndRestart,
      ];
      for (const [round, fault] of faults.entries()) {
        await change(round);
        await fault();
        await change(round + 10);
        await pipeline.until(isEqual);
      }
      expect(await server.documents("shop.public.items")).toEqual(await rows());
      const client = await connect(new ClientProperties([["bootstrap.servers", pipeline.bootstrap]]), console.error);
      await deleteTopics(client, ["shop.public.items"]).finally(() => client.close());
      await change(5);
      await expect(pipeline.until(isEqual)).rejects.toThrow("an earlier topic named shop.public.items");
    } finally {
      await Promise.all([pipeline.dispose(), database.dispose()]);
    }
  }, 500_000);
});
