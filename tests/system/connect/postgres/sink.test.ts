import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { RetriableError } from "../../../../src/connect/api/errors.ts";
import { LogicalType } from "../../../../src/connect/api/schema.ts";
import confluent from "../../../../src/connect/connectors/jdbc-sink/confluent-jdbc.ts";
import debezium from "../../../../src/connect/connectors/jdbc-sink/debezium-jdbc.ts";
import { disconnect } from "../../../../src/connect/connectors/postgres/connection.ts";
import { readingHeader } from "../../../../src/connect/connectors/sink-support/readings.ts";
import {
  arrayOf,
  recordsOf,
  startSink,
  structOf,
  typed,
} from "../../../../src/connect/connectors/sink-support/testing/sink.ts";
import { hasPostgres, type Postgres, startPostgres } from "../../../harness/postgres.ts";
import { copyTests } from "../copy-cases.ts";

const PLACEHOLDER = "__debezium_unavailable_value";
const row = (id, fields) => ({ key: { id }, value: { id, ...fields } });
const tombstone = (id) => ({ key: { id }, value: null });
const event = (op, id, after) => ({
  key: { id },
  value: { before: null, after: after && { id, ...after }, source: { schema: "public", table: "sourced" }, op },
});

describe.skipIf(!hasPostgres())("the PostgreSQL sink", () => {
  let server: Postgres;
  const tasks = [];

  async function start(settings = {}, connector = debezium) {
    const own =
      connector === debezium
        ? { "primary.key.mode": "record_key", "schema.evolution": "basic", "delete.enabled": "true" }
        : { "pk.mode": "record_key", "auto.create": "true", "auto.evolve": "true" };
    const sink = await startSink(connector, {
      "connection.url": `${server.jdbcUrl}?user=postgres`,
      "connection.password": server.options.password,
      "insert.mode": "upsert",
      "errors.tolerance": "all",
      ...own,
      ...settings,
    });
    tasks.push(sink.task);
    return { ...sink, put: (topic, records) => sink.task.put(recordsOf(topic, records)) };
  }
  const rows = async (table) => (await server.query(`SELECT * FROM ${table} ORDER BY 1`)).map(Object.values);

  beforeAll(async () => {
    server = await startPostgres();
  });
  afterEach(() => Promise.all(tasks.splice(0).map((task) => task.stop())));
  afterAll(() => server?.dispose());

  test("creates a column of the right type for each logical type, and loses nothing of its value", async () => {
    const time = (type, name) => typed(type, `io.debezium.time.${name}`);
    const data = (type, name, more) => typed(type, `io.debezium.data.${name}`, more);
    const decimal = (scale) => typed("bytes", LogicalType.DECIMAL, { parameters: { scale } });
    const hex = (text) => Buffer.from(text, "hex");
    const uuid = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11";
    const cases = [
      [typed("int64"), -(2n ** 63n), "bigint", "-9223372036854775808"],
      [typed("float32"), Math.fround(1.1), "real", "1.1"],
      [typed("float64"), -0, "double precision", "-0"],
      [typed("float64"), Number.NaN, "double precision", "NaN"],
      [typed("boolean"), false, "boolean", "f"],
      [typed("string"), "NULL", "text", "NULL"],
      [typed("bytes"), hex("00ff"), "bytea", "\\x00ff"],
      [decimal("4"), hex("ff"), "numeric", "-0.0001"],
      [decimal("2"), hex("01000000000000000001"), "numeric", "47223664828696452136.97"],
      [decimal("-2"), hex("05"), "numeric", "500"],
      [data("struct", "VariableScaleDecimal", { fields: [] }), { scale: 3, value: hex("04b0") }, "numeric", "1.200"],
      [typed("int32", LogicalType.DATE), -1, "date", "1969-12-31"],
      [time("int32", "Date"), -735160, "date", "0044-03-15 BC"],
      [time("int32", "Date"), 2145042905, "date", "5874897-12-31"],
      [time("int32", "Date"), 2146033979, "date", "infinity"],
      [time("int32", "Date"), -2147472691, "date", "-infinity"],
      [time("string", "IsoDate"), "-5877611-06-22Z", "date", "-infinity"],
      [time("int64", "NanoTimestamp"), 2n ** 63n - 1n, "timestamp without time zone", "infinity"],
      [typed("int32", LogicalType.TIME), 1001, "time without time zone", "00:00:01.001"],
      [time("int64", "MicroTime"), 86400e6, "time without time zone", "24:00:00"],
      [typed("int64", LogicalType.TIMESTAMP), -1, "timestamp without time zone", "1969-12-31 23:59:59.999"],
      [
        time("int64", "MicroTimestamp"),
        253402300799999999n,
        "timestamp without time zone",
        "9999-12-31 23:59:59.999999",
      ],
      [time("int64", "Timestamp"), 9223372036825200000n, "timestamp without time zone", "infinity"],
      [
        time("string", "ZonedTimestamp"),
        "-0043-03-15T01:02:03.000004Z",
        "timestamp with time zone",
        "0044-03-15 01:02:03.000004+00 BC",
      ],
      [time("string", "ZonedTime"), "01:02:03.000004Z", "time with time zone", "01:02:03.000004+00"],
      [time("int64", "MicroDuration"), -90061000001, "interval", "PT-25H-1M-1.000001S"],
      [time("string", "Interval"), "P1Y2M3DT4H5M6.78S", "interval", "P1Y2M3DT4H5M6.78S"],
      [data("string", "Json"), '{"b": 1e400, "a": 2}', "json", '{"b": 1e400, "a": 2}'],
      [data("string", "Uuid"), uuid, "uuid", uuid],
      [data("bytes", "Bits", { parameters: { length: "12" } }), hex("0102"), "bit varying", "001000000001"],
      [data("struct", "geometry.Point", { fields: [] }), { x: 1.5, y: -2 }, "point", "(1.5,-2)"],
      [arrayOf(typed("string")), ['a"\\,}', null, "NULL", ""], "text[]", '{"a\\"\\\\,}",NULL,"NULL",""}'],
      [arrayOf(typed("bytes")), [hex("01")], "bytea[]", '{"\\\\x01"}'],
      [arrayOf(time("int32", "Date")), [0], "date[]", "{1970-01-01}"],
      [
        structOf({ a: decimal("1"), b: typed("int64") }),
        { a: hex("0f"), b: 2n ** 62n },
        "jsonb",
        '{"a": 1.5, "b": 4611686018427387904}',
      ],
    ];
    const named = (at) => Object.fromEntries(cases.map((each, index) => [`c${index}`, each[at]]));
    const sink = await start();
    await sink.put("types", [{ key: { id: 1 }, valueSchema: structOf(named(0)), value: named(1) }]);
    expect(sink.seen.rejected).toEqual([]);
    expect(await server.query("SELECT * FROM types")).toEqual([{ id: "1", ...named(3) }]);
    const types = cases.map((_, at) => `pg_typeof(c${at}) AS c${at}`);
    expect(await server.query(`SELECT ${types} FROM types`)).toEqual([named(2)]);
  });

  test.each(["false", "true"])("applies each key's changes in order (use.reduction.buffer=%s)", async (reduces) => {
    const random = new Prng(1);
    const sink = await start({ "use.reduction.buffer": reduces, "batch.size": "100" });
    const model = new Map();
    const records = Array.from({ length: 600 }, (_, n) => {
      const id = random.below(12);
      if (random.below(4) === 0) {
        model.delete(id);
        return n % 2 === 0 ? tombstone(id) : event("d", id, null);
      }
      const isUnchanged = model.has(id) && random.below(2) === 0;
      model.set(id, [`${id}`, `${n}`, isUnchanged ? model.get(id)[2] : `large ${n}`]);
      return event("u", id, { n, large: isUnchanged ? PLACEHOLDER : `large ${n}` });
    });
    await sink.put(`order.${reduces}`, records);
    expect(await rows(`order_${reduces}`)).toEqual([...model.values()].sort((a, b) => a[0] - b[0]));
    expect(sink.seen).toMatchObject({ rejected: [], logs: [] });
  });

  test("a placeholder of any type keeps the value, and is rejected for a row that was not there", async () => {
    await server.query(`CREATE TABLE toast (id int PRIMARY KEY, n int,
        t text, b bytea, j jsonb, i int[], s text[]);
      INSERT INTO toast VALUES (1, 0, 't', '\\x01', '{}', '{1}', '{s}')`);
    const bytes = Buffer.from(PLACEHOLDER);
    const after = { n: 1, t: PLACEHOLDER, b: bytes, j: PLACEHOLDER, i: [...bytes], s: [PLACEHOLDER] };
    const sink = await start();
    await sink.put("toast", [event("u", 1, after), event("c", 2, after)]);
    expect(await rows("toast")).toEqual([["1", "1", "t", "\\x01", "{}", "{1}", "{s}"]]);
    expect(sink.seen.rejected).toEqual([{ offset: 1, message: expect.stringContaining("no row to take it from") }]);
  });

  test("a key change that lacks a value pauses, also if another row has had that key, until the key's delete", async () => {
    const sink = await start({ "errors.tolerance": "none" });
    const headers = [{ key: "__debezium.oldkey", schema: null, value: { id: 2 } }];
    const moved = { ...event("c", 1, { large: PLACEHOLDER }), headers };
    const records = recordsOf("moved", [
      event("c", 1, { large: "another's" }),
      moved,
      event("c", 3, { large: "later" }),
      event("d", 1, null),
    ]);
    await sink.task.put(records.slice(0, 3));
    expect(await rows("moved")).toEqual([["1", "another's"]]);
    expect(sink.seen.warning).toMatch(/new key.*odradek reread moved.*ReselectColumnsPostProcessor/);
    await sink.task.put(records.slice(3));
    expect(await rows("moved")).toEqual([["3", "later"]]);
  });

  test("reads Debezium's text for an hstore and an infinite numeric, and guesses no encoding of bytes", async () => {
    await server.query(
      "CREATE EXTENSION hstore; CREATE TABLE texts (id int PRIMARY KEY, h hstore, n numeric, b bytea)",
    );
    const sink = await start();
    const hex = { ...row(3, { b: "00ff" }), valueSchema: structOf({ b: typed("string") }) };
    await sink.put("texts", [
      row(1, { h: '{"a":null}', n: "NEGATIVE_INFINITY", b: "AP8=" }),
      row(2, { h: "a b" }),
      hex,
    ]);
    expect(await rows("texts")).toEqual([["1", '"a"=>NULL', "-Infinity", "\\x00ff"]]);
    expect(sink.seen.rejected.map(({ offset }) => offset)).toEqual([1, 2]);
  });

  test("several tasks create and extend one table at once", async () => {
    const sinks = await Promise.all([0, 1, 2, 3].map(() => start({ "errors.tolerance": "none" })));
    for (const table of ["race1", "race2", "race3"]) {
      await Promise.all(
        sinks.map((sink, id) => sink.put(table, [row(id, { a: 1 }), row(id, { b: 2, [`c${id}`]: 3 })])),
      );
      expect(await server.query(`SELECT sum(a + b + coalesce(c0, c1, c2, c3)) FROM ${table}`)).toEqual([{ sum: "24" }]);
    }
  });

  test("an added column has its default in the existing rows, and a null waits for a type", async () => {
    const sink = await start();
    await sink.put("grown", [row(1, { later: null })]);
    const valueSchema = structOf({ added: typed("string", undefined, { defaultValue: "it's \\" }) });
    await sink.put("grown", [{ key: { id: 2 }, valueSchema, value: { added: "x" } }, row(2, { later: true })]);
    expect(await rows("grown")).toEqual([
      ["1", "it's \\", null],
      ["2", "x", "t"],
    ]);
  });

  test("only Confluent's class writes a field's default for a null, unless it is told not to", async () => {
    const valueSchema = structOf({ a: typed("string", undefined, { defaultValue: "default" }) });
    const sinks = [start(), start({}, confluent), start({ "replace.null.with.default": "false" }, confluent)];
    for (const [id, sink] of (await Promise.all(sinks)).entries()) {
      await sink.put("nulls", [{ key: { id }, valueSchema, value: { a: null } }]);
    }
    expect((await rows("nulls")).map(([, a]) => a)).toEqual([null, "default", null]);
  });

  test("names and values stay text, and a name that PostgreSQL would truncate is rejected", async () => {
    const text = `X"; DROP TABLE t; -- '$1`;
    const sink = await start({}, confluent);
    await sink.put(text, [
      row(1, { [text]: text }),
      row(2, { ["é".repeat(32)]: 1 }),
      row(3, { "a\0": 1 }),
      row(4, { [text]: "a\0" }),
      row(5, { ctid: 1 }),
      { ...row(6, {}), topic: "t".repeat(64) },
      { ...row(7, {}), topic: "a.b.c" },
      { ...row(8, {}), topic: "absent.t" },
    ]);
    expect(await server.query(`SELECT * FROM "${text.replace('"', '""')}"`)).toEqual([{ id: "1", [text]: text }]);
    expect(sink.seen.rejected.map(({ offset }) => offset)).toEqual([1, 2, 3, 4, 5, 6, 7]);
    expect(sink.seen.rejected[0].message).toContain("1 to 63 bytes");
  });

  test("a topic cannot name a table of the catalog", async () => {
    const sink = await start({ "auto.create": "false" }, confluent);
    await sink.put("pg_description", [{ key: { objoid: 1 }, value: { description: "x" } }]);
    expect(sink.seen.rejected[0].message).toContain("does not exist");
  });

  test("bad records are rejected one by one, and nothing is truncated to fit", async () => {
    await server.query(`CREATE DOMAIN short AS varchar(3);
      CREATE TABLE strict (id int PRIMARY KEY, n int CHECK (n > 0), v varchar(3), c char(3), d short, day date,
        twice int GENERATED ALWAYS AS (2 * n) STORED)`);
    const sink = await start({ "schema.evolution": "none" });
    const bad = [{ n: 0 }, { n: "x" }, { v: "abcd" }, { c: "abcd" }, { d: "abcd" }, { day: 20240101 }, { other: 1 }];
    const records = [...bad.map((fields) => row(9, fields)), { value: "text" }, { value: { n: 1 } }];
    const good = (n) => row(1, { n, c: "abc", d: "abc", twice: 0 });
    await sink.put("strict", [...records.flatMap((record, at) => [good(at + 1), record]), row(2, { N: 1 })]);
    expect(sink.seen.rejected.map(({ offset }) => offset)).toEqual(records.map((_, at) => 2 * at + 1));
    expect(await rows("strict")).toEqual([
      ["1", "9", null, "abc", "abc", null, "18"],
      ["2", "1", null, null, null, null, "2"],
    ]);
    const intolerant = await start({ "errors.tolerance": "none" });
    await intolerant.put("strict", [row(3, { n: 0 }), row(4, {})]);
    expect([(await rows("strict")).length, intolerant.seen.warning]).toEqual([
      2,
      expect.stringContaining("strict_n_check"),
    ]);
  });

  test("an identity column outside the key gets the source's value, and a change of it is rejected", async () => {
    await server.query("CREATE TABLE numbered (id int PRIMARY KEY, serial int GENERATED ALWAYS AS IDENTITY, v text)");
    const sink = await start();
    await sink.put("numbered", [row(1, { serial: 7, v: "a" }), row(2, { serial: 8, v: "a" })]);
    await sink.put("numbered", [
      row(1, { serial: 7, v: "b" }),
      row(1, { serial: 7, v: PLACEHOLDER }),
      row(2, { serial: 9, v: "b" }),
    ]);
    expect([await rows("numbered"), sink.seen.rejected]).toEqual([
      [
        ["1", "7", "b"],
        ["2", "8", "a"],
      ],
      [{ offset: 2, message: expect.stringContaining("SET GENERATED BY DEFAULT") }],
    ]);
  });

  test.each(["SELECT 1 INTO STRICT NEW.id WHERE false", "ASSERT false", "RAISE 'no' USING ERRCODE = 'U0001'"])(
    "a trigger that fails with %s pauses its partition",
    async (statement) => {
      await server.query(`DROP TABLE IF EXISTS guarded; CREATE TABLE guarded (id int PRIMARY KEY);
        CREATE OR REPLACE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN ${statement}; END$$;
        CREATE TRIGGER guard BEFORE INSERT ON guarded FOR EACH ROW EXECUTE FUNCTION guard()`);
      const sink = await start({ "errors.tolerance": "none" });
      await sink.put("guarded", [row(1, {})]);
      expect(sink.seen.warning).toContain("paused at offset 0 of guarded-0");
    },
  );

  test("Confluent's class keeps the null of a change event, although its field has a default", async () => {
    const valueSchema = structOf({ id: typed("int32"), n: typed("int32", undefined, { defaultValue: 7 }) }, "t.Value");
    const keySchema = structOf({ id: typed("int32") }, "t.Key");
    await (await start({}, confluent)).put("nulled", [{ ...row(1, { n: null }), keySchema, valueSchema }]);
    expect(await rows("nulled")).toEqual([["1", null]]);
  });

  test("a truncation that a foreign key rejects pauses its partition", async () => {
    await server.query(
      "CREATE TABLE referred (id int PRIMARY KEY); CREATE TABLE referring (id int REFERENCES referred)",
    );
    const sink = await start({ "errors.tolerance": "none", "truncate.enabled": "true" });
    await sink.put("referred", [event("t", 1, null)]);
    expect(sink.seen.warning).toMatch(/paused at offset 0.*cannot truncate/);
  });

  describe("where it cannot turn foreign keys off", () => {
    const captured = (id, after) => {
      const record = event(after ? "c" : "d", id, after);
      return { ...record, value: { ...record.value, source: { connector: "x" } } };
    };
    /** The sink's user owns the tables, and is no superuser. */
    async function startAs(user, tables, settings = {}) {
      await server.query(`CREATE USER ${user} PASSWORD 'p'; CREATE SCHEMA ${user} AUTHORIZATION ${user};
        SET ROLE ${user}; ${tables}; RESET ROLE`);
      const login = { "connection.url": `${server.jdbcUrl}?user=${user}`, "connection.password": "p" };
      const sink = await start({ ...login, "errors.tolerance": "none", ...settings });
      const offsets = new Map();
      const put = (topic, ...records) => {
        const first = offsets.get(topic) ?? 0;
        offsets.set(topic, first + records.length);
        return sink.task.put(recordsOf(topic, records, first));
      };
      return { ...sink, put };
    }
    const remedyIn = ({ warning }) =>
      /In the copy's database, run: (.*?)\. (For a trigger|Or drop that foreign key)/.exec(warning)[1];

    test.each([
      ["cascading", "CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE u (id int REFERENCES t ON DELETE CASCADE)"],
      ["reflexive", "CREATE TABLE t (id int PRIMARY KEY, p int REFERENCES t)"],
      [
        "cyclic",
        `CREATE TABLE t (id int PRIMARY KEY, p int); CREATE TABLE u (id int PRIMARY KEY REFERENCES t);
        ALTER TABLE t ADD FOREIGN KEY (p) REFERENCES u`,
      ],
    ])("a table with a %s key is refused before the first write, until the remedy is run", async (user, tables) => {
      const sink = await startAs(user, tables, { "errors.tolerance": "all" });
      await sink.put("t", captured(1, {}));
      expect([await rows(`${user}.t`), sink.seen.rejected]).toEqual([[], []]);
      expect(sink.seen.warning).not.toContain("errors.tolerance");
      await server.query(remedyIn(sink.seen));
      await sink.put("t");
      expect([(await rows(`${user}.t`)).length, sink.seen.warning]).toEqual([1, null]);
    });

    test("a trigger is never skipped, also if it is created later", async () => {
      const sink = await startAs("audited", "CREATE TABLE t (id int PRIMARY KEY, p int REFERENCES t)");
      await server.query("ALTER USER audited SUPERUSER");
      await sink.put("t", captured(1, { p: 9 }));
      await server.query(`CREATE TABLE audited.log (id int);
        CREATE FUNCTION audited.note() RETURNS trigger LANGUAGE plpgsql
          AS 'BEGIN INSERT INTO log VALUES (NEW.id); RETURN NULL; END';
        CREATE TRIGGER note AFTER INSERT ON audited.t FOR EACH ROW EXECUTE FUNCTION audited.note()`);
      await sink.put("t", captured(2, { p: 9 }));
      expect(remedyIn(sink.seen)).toBe("ALTER TABLE t DISABLE TRIGGER note");
      expect(sink.seen.warning).toContain("write ENABLE ALWAYS for DISABLE");
      await server.query("ALTER TABLE audited.t ENABLE ALWAYS TRIGGER note");
      await sink.put("t");
      expect([await rows("audited.log"), sink.seen.warning]).toEqual([[["2"]], null]);
    });

    test("a row waits for its parent, and is passed over only for a change that has another parent", async () => {
      const { put, seen } = await startAs(
        "plain",
        "CREATE TABLE post (id int PRIMARY KEY); CREATE TABLE note (id int PRIMARY KEY, post int REFERENCES post, v text)",
      );
      await put("post", captured(1, {}));
      await put("note", captured(1, { post: 2, v: "a" }), captured(2, { post: 1 }), captured(1, { post: 2, v: "b" }));
      expect([await rows("plain.note"), seen.warning]).toEqual([[], expect.stringContaining("paused at offset 0")]);
      await put("post", captured(2, {}));
      await put("note", captured(3, { post: 9 }), captured(3, { post: 1 }));
      expect([(await rows("plain.note")).join(" "), seen.warning]).toEqual(["1,2,b 2,1, 3,1,", null]);
    });
  });

  test("the error of a bad record is one short line, although PostgreSQL quotes the value", async () => {
    const sink = await start();
    await sink.put("quoted", [row(1, { n: 1 }), row(2, { n: "x\n".repeat(100_000) })]);
    expect(sink.seen.rejected[0].message).toMatch(/^.*invalid input syntax.{1,600}$/);
  });

  test("an error that no record causes fails the task, whatever the tolerance", async () => {
    await server.query("CREATE TABLE keyless (id int)");
    await expect((await start()).put("keyless", [row(1, {})])).rejects.toThrow("no unique or exclusion constraint");
    const failure = await (await start({ "connection.password": "wrong" })).put("t", [row(1, {})]).catch((e) => e);
    expect(failure).not.toBeInstanceOf(RetriableError);
    expect(failure.message).toContain("password authentication failed");
  });

  test("follows a table that is altered or dropped while it runs", async () => {
    const sink = await start();
    await sink.put("altered", [row(1, { a: 1 })]);
    await server.query("ALTER TABLE altered ALTER a TYPE text");
    await sink.put("altered", [row(2, { a: "x" })]);
    expect((await rows("altered")).length).toBe(2);
    await server.query("DROP TABLE altered");
    await sink.put("altered", [row(3, { a: "y" })]);
    expect(await rows("altered")).toEqual([["3", "y"]]);
    await server.query("CREATE TABLE widened (id int PRIMARY KEY, a real)");
    await sink.put("widened", [row(1, { a: 1 })]);
    await server.query("ALTER TABLE widened ALTER a TYPE double precision, ADD b int DEFAULT 1");
    await sink.put("widened", [row(1, { a: 0.123456789012, b: null })]);
    expect(await rows("widened")).toEqual([["1", "0.123456789012", null]]);
  });

  test("keys from Kafka's coordinates, from the value and from a primitive; update mode; truncation", async () => {
    await (await start({ "pk.mode": "kafka" }, confluent)).put("coordinates", [{ value: { a: 1 } }]);
    expect(await rows("coordinates")).toEqual([["coordinates", "0", "0", "1"]]);
    const byValue = { "pk.mode": "record_value", "pk.fields": "id", "fields.whitelist": "a" };
    await (await start(byValue, confluent)).put("public.sourced", [row(1, { a: 1, b: 2 }), tombstone(1)]);
    const updating = await start({ "insert.mode": "update", "pk.fields": "id" }, confluent);
    await updating.put(
      "sourced",
      [1, 2].map((key) => ({ key, value: { a: 5 } })),
    );
    expect(await rows("sourced")).toEqual([["1", "5"]]);
    const format = `\${source.schema}.\${source.table}`;
    const truncating = await start({ "truncate.enabled": "true", "collection.name.format": format });
    await truncating.put("t", [event("c", 2, {}), event("t"), event("c", 3, { a: 3 }), tombstone(2)]);
    expect(await rows("sourced")).toEqual([["3", "3"]]);
  });

  test("refuses change events while row-level security hides rows from its user", async () => {
    await server.query(`CREATE ROLE tenant LOGIN PASSWORD 'p'; CREATE TABLE secured (id int PRIMARY KEY);
      GRANT ALL ON secured TO tenant;
      ALTER TABLE secured ENABLE ROW LEVEL SECURITY; CREATE POLICY low ON secured USING (id < 5)`);
    const url = `${server.jdbcUrl}?user=tenant&password=p`;
    const raw = {
      "connection.url": url,
      "insert.mode": "upsert",
      "primary.key.mode": "record_key",
      "delete.enabled": "true",
    };
    const source = { connector: "postgresql" };
    const record = { topic: "secured", key: { id: 1 }, value: { op: "c", after: { id: 1 }, source } };
    const write = async () => {
      const { task, seen } = await startSink(debezium, raw);
      tasks.push(task);
      await task.put([{ ...record, origin: { topic: "secured", partition: 0, offset: 0 } }]);
      return [await server.query("TABLE secured"), seen.warning];
    };
    expect(await write()).toEqual([[], expect.stringContaining("row-level security may hide rows")]);
    await server.query("CREATE POLICY odradek ON secured TO tenant USING (true)");
    expect(await write()).toEqual([[{ id: "1" }], null]);
  });

  describe("under migrations", () => {
    let count = 0;
    copyTests(async () => {
      const schema = `copies${count++}`;
      await server.query(`CREATE SCHEMA ${schema}`);
      const sql = async (text) => {
        const client = await server.connect();
        try {
          await client.query(`SET search_path = ${schema}`);
          return (await client.query({ text, rowMode: "array" })).rows;
        } finally {
          await disconnect(client);
        }
      };
      const url = `${server.jdbcUrl}?user=postgres&currentSchema=${schema}`;
      return {
        isPostgres: true,
        sql,
        settings: { "connection.url": url, "connection.password": server.options.password },
      };
    });
  });

  test("a user that may create no tables still upserts a reading's rows, with a warning", async () => {
    await server.query(`CREATE ROLE writer LOGIN PASSWORD '${server.options.password}'; CREATE SCHEMA given;
      CREATE TABLE given.t (id int PRIMARY KEY); INSERT INTO given.t VALUES (1);
      GRANT USAGE ON SCHEMA given TO writer; GRANT ALL ON given.t TO writer`);
    const sink = await start({ "connection.url": `${server.jdbcUrl}?user=writer&currentSchema=given` });
    await sink.put("t", [{ ...row(2, {}), headers: [readingHeader({ phase: "last", id: 5, topic: "t" })] }]);
    expect(await rows("given.t")).toEqual([["1"], ["2"]]);
    expect(sink.seen.warning).toContain("may not create its table of states");
  });

  test("a lost connection is retried from the batch that failed", async () => {
    await server.query(`CREATE TABLE lost (id int); CREATE SEQUENCE once;
      CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        IF nextval('once') = 2 THEN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(10); END IF; RETURN NEW;
      END $$; CREATE TRIGGER fail BEFORE INSERT ON lost FOR EACH ROW EXECUTE FUNCTION fail()`);
    const sink = await start({ "insert.mode": "insert", "batch.size": "1" });
    expect(await sink.deliver(recordsOf("lost", [row(1, {}), row(2, {}), row(3, {})]))).toEqual([1000]);
    expect(await rows("lost")).toEqual([["1"], ["2"], ["3"]]);

    await server.stop();
    await expect(sink.put("lost", [row(4, {})])).rejects.toBeInstanceOf(RetriableError);
    expect(sink.seen.warning).toContain("Cannot write to PostgreSQL");
    const limited = await start({ "flush.max.retries": "0" });
    await expect(limited.put("lost", [row(4, {})])).rejects.not.toBeInstanceOf(RetriableError);
    await server.start();
    await sink.put("lost", [row(4, {})]);
    expect([(await rows("lost")).length, sink.seen.warning]).toEqual([4, null]);
  });
});
