import { expect, test } from "bun:test";
import { planOf, readingLines } from "./plan.ts";

const DEFAULTS = { topics: "a", warehouse: "lake", namespace: "kafka", name: "lake", format: "auto", upsert: false };
const plan = (given = {}, client = {}) =>
  planOf({ ...DEFAULTS, ...given }, { client, connector: {}, worker: {}, path: (path) => `/home/${path}` });

test("only processes that write to the same place share a group", () => {
  const groupOf = (given) => plan(given).connector["consumer.override.group.id"];
  const places = [{}, { warehouse: "other" }, { namespace: "n" }, { "catalog-uri": "http://localhost:1" }];
  expect(new Set(places.map(groupOf)).size).toBe(places.length);
  expect(groupOf({ topics: "a,b" })).toBe(groupOf({}));
});

test("the client's credentials go to the consumer and the registry, and its other settings nowhere", () => {
  const client = { "sasl.mechanism": "PLAIN", "basic.auth.user.info": "a:b", "auto.offset.reset": "latest" };
  const { worker, connector } = plan({}, client);
  expect([worker["consumer.sasl.mechanism"], connector["value.converter.basic.auth.user.info"]]).toEqual([
    "PLAIN",
    "a:b",
  ]);
  expect(JSON.stringify([worker, connector])).not.toContain("latest");
});

test("a pattern of topics becomes topics.regex", () => {
  const { connector } = plan({ topics: undefined, "topics-regex": "shop\\..*" });
  expect([connector.topics, connector["topics.regex"]]).toEqual([undefined, "shop\\..*"]);
});

test.each([
  [{ topics: "a.b,a-b" }, "would share the table kafka.a_b"],
  [{ topics: "a.*" }, "For a pattern, use --topics-regex"],
  [{ topics: undefined }, "either --topics or --topics-regex"],
  [{ "topics-regex": "a.*" }, "either --topics or --topics-regex"],
  [{ warehouse: undefined }, "--warehouse takes"],
])("%j is rejected", (given, message) => expect(() => plan(given)).toThrow(message));

test("a quote in the warehouse stays text in the printed SQL", () => {
  const lines = readingLines(plan({ warehouse: "o'k" }), "kafka.a", "http://localhost:8083");
  expect(lines[1]).toBe("  SELECT * FROM iceberg_scan('/home/o''k/kafka/a');");
});
