import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { isLong, LONG_ONLY } from "../../../../base/testing/long.ts";
import { isTransient, MysqlConnection } from "../../../../src/connect/connectors/mysql/connection.ts";
import { mariadb, mysql } from "../../../../src/connect/connectors/mysql-source/connector.ts";
import { validated } from "../../../../src/connect/connectors/sink-support/testing/sink.ts";
import { createCaptureUser, hasMysql, MYSQL_PREFIX, type Mysql, startMysql } from "../../../harness/mysql.ts";
import { until } from "../../../harness/wait.ts";
import { errorsOfCutConnections } from "../cut-connections.ts";
import { AS_DEBEZIUM, LOSES_VALUES, linesOf, written } from "../debezium/written.ts";
import { RunningSource, summary } from "../postgres/source-task.ts";
import { runTutorial } from "../tutorial.ts";
import { prepare, runSteps, toMysqlCapture } from "./capture.ts";
import { definitionTests } from "./definition-cases.ts";
import { withDifferences } from "./differences.ts";
import { hidingTests } from "./hiding-cases.ts";
import { operationTests } from "./operation-cases.ts";
import { openRecording } from "./recording.ts";
import { rowTests } from "./row-cases.ts";
import { SCENARIOS, typed } from "./scenarios.ts";
import { sinkTests } from "./sink-cases.ts";
import { typeTests } from "./type-cases.ts";
import { upgradeTests } from "./upgrade-cases.ts";

for (const flavor of ["mysql", "mariadb"] as const) {
  describe.skipIf(!hasMysql(flavor))(`the source on ${flavor}`, () => {
    const connector = flavor === "mysql" ? mysql : mariadb;
    const running: RunningSource[] = [];
    let server: Mysql;
    let sourceSettings: Record<string, string>;
    let count = 0;

    beforeAll(async () => {
      server = await startMysql(flavor, ["--binlog-ignore-db=unlogged"]);
      sourceSettings = await createCaptureUser(server);
    }, 240_000);
    afterEach(() => Promise.all(running.splice(0).map((source) => source.stop())));
    afterAll(() => server?.dispose());

    const run = (settings, offset = null) =>
      running[running.push(new RunningSource({ ...server, sourceSettings, connector }, settings, offset)) - 1];

    async function database(setup = "INSERT INTO t VALUES (1, 'a'), (2, 'b'), (3, 'c')") {
      const name = `d${count++}`;
      await server.query(`CREATE DATABASE ${name}; USE ${name}; CREATE TABLE t (id int PRIMARY KEY, v text); ${setup}`);
      return {
        name,
        query: (sql) => server.query(`USE ${name}; ${sql}`),
        async validate(settings = {}) {
          const warnings: string[] = [];
          const raw = { ...sourceSettings, "topic.prefix": "p", "database.include.list": name, ...settings };
          await connector.validate({}, raw, (message) => warnings.push(message));
          return warnings;
        },
        startAtDefaults: (settings = {}, offset = null) => run({ "database.include.list": name, ...settings }, offset),
        // Most cases are about the records of the stream, and about the reasons that the status gives for a snapshot.
        start: (settings = {}, offset = null) =>
          run({ "database.include.list": name, "odradek.reread.mode": "warn", ...settings }, offset),
      };
    }

    async function recordsOf(name, scenario) {
      const source = run({ ...AS_DEBEZIUM, ...(await prepare(server, name, scenario)) });
      const records = [];
      await runSteps(server, name, scenario, async () => {
        records.push(...(await source.poll()));
        return records.filter(({ topic }) => topic.endsWith(".progress")).length;
      });
      return records;
    }

    const select = async (options) => {
      const connection = await MysqlConnection.open({ ...server.options, ...options }, new AbortController().signal);
      await connection.query("SELECT 1").finally(() => connection.close());
    };

    test.each(["disabled", "preferred"])(
      "a connection that ends at any point is transient, with %s",
      async (sslMode) => {
        const errors = await errorsOfCutConnections(server.options.port, (port) => select({ port, sslMode }));
        expect(errors.length).toBeGreaterThan(5);
        expect(errors.filter((error) => !isTransient(error)).map(String)).toEqual([]);
      },
    );

    test("a server without a trusted certificate is not transient", async () => {
      const error = await select({ host: "localhost", sslMode: "verify_identity" }).catch((error) => error);
      expect([error.code, isTransient(error)]).toEqual([expect.stringMatching(/^HANDSHAKE_/), false]);
    });

    if (flavor === "mariadb") {
      test("a reading has the row of a commit that was streamed while it waited for a replica", async () => {
        const db = await database();
        const source = db.start();
        await source.streaming();
        await server.query(`SET GLOBAL rpl_semi_sync_master_wait_point = AFTER_SYNC;
          SET GLOBAL rpl_semi_sync_master_timeout = 4000; SET GLOBAL rpl_semi_sync_master_enabled = ON`);
        const commit = db
          .query("INSERT INTO t VALUES (4, 'd')")
          .finally(() => server.query("SET GLOBAL rpl_semi_sync_master_enabled = OFF"));
        await source.pollUntil((records) => records.length > 0 && source.offset.odradek_row === undefined);
        await source.stop();
        const asked = db.start({ [`odradek.reread.request.db.${db.name}.t`]: "1" }, source.offset);
        const records = await asked.take(3);
        await commit;
        expect(records.map(({ key }) => key.id)).toEqual([1, 2, 3, 4]);
      });
    }

    if (flavor === "mysql") {
      test.each(Object.entries(SCENARIOS))("writes Debezium's records: %s", async (name, scenario) => {
        const capture = toMysqlCapture((await recordsOf(name, scenario)).map(written));
        expect(linesOf(capture)).toEqual(withDifferences(linesOf(openRecording().get(name))));
      });

      test("the tutorial prints the records that it shows", async () => {
        const { printed, shown } = await runTutorial({
          page: "docs/connect/mysql-tutorial.md",
          steps: ["1. Prepare the database", "2. Start the connector", "3. Change the table", "4. Clean up"],
          programs: `${MYSQL_PREFIX}/bin`,
          replacements: [
            [
              /MYSQL_TCP_PORT=3306 MYSQL_PWD=secret user=root/,
              `MYSQL_TCP_PORT=${server.options.port} MYSQL_PWD=${server.options.password} user=admin`,
            ],
          ],
        });
        expect(printed).toBe(shown);
      });
    }

    typeTests(flavor, () => server, database);

    test("the stream has the server's characters in every character set", async () => {
      const samples = {
        sjis: "815f8160817cb1",
        cp932: "81608740",
        ujis: "a1c1f5a18fb0a18eb1",
        eucjpms: "f5a18fb0a1",
        big5: "c740a145",
        gb2312: "a1a4",
        gbk: "d6d0",
        euckr: "b0a1",
        ...(flavor === "mysql" && { gb18030: "a6d99439fc36d6d0" }),
      };
      const everyByte = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)).toString("hex");
      const narrow = await server.query(`SELECT CHARACTER_SET_NAME FROM information_schema.CHARACTER_SETS
        WHERE MAXLEN = 1 AND CHARACTER_SET_NAME NOT IN ('binary', 'ascii')`);
      const columns = Object.fromEntries(
        [...Object.entries(samples), ...narrow.map(([name]) => [name, everyByte])].map(([name, hex]) => [
          name,
          [`text CHARACTER SET ${name}`, `x'61${hex}62'`],
        ]),
      );
      const rows = (await recordsOf("charsets", typed(columns))).filter(({ topic }) => topic.endsWith(".t"));
      expect(rows[5].value.after).toEqual({ ...rows[0].value.after, id: 11 });
      expect(rows[5].value.after.sjis).toBe("a\\\u301c\u2212\uff71b");
    });

    test("a day that its month lacks is null on request, and not a day of the next month", async () => {
      const db = await database("ALTER TABLE t ADD day date; INSERT INTO t VALUES (1, 'a', '2024-02-29')");
      const source = db.start(LOSES_VALUES);
      expect((await source.streaming())[0].value.after.day).toBe(19_782);
      await db.query("SET sql_mode = 'ALLOW_INVALID_DATES'; INSERT INTO t VALUES (2, 'b', '2023-02-29')");
      expect((await source.take(1))[0].value.after).toEqual({ id: 2, v: "b", day: null });
      expect(source.logs.join()).toContain("does not have its day");
    });

    if (flavor === "mariadb") {
      test.each([
        "ADD UNIQUE (v)",
        "ADD SYSTEM VERSIONING",
        "ADD s timestamp(6) AS ROW START, ADD e timestamp(6) AS ROW END, ADD PERIOD FOR SYSTEM_TIME (s, e), ADD SYSTEM VERSIONING",
      ])("a delete has the key and the columns of the snapshot after %s", async (change) => {
        const db = await database(`ALTER TABLE t ${change}; INSERT INTO t (id, v) VALUES (1, 'a')`);
        const source = db.start();
        const [read] = await source.streaming();
        await db.query("DELETE FROM t");
        const [deleted] = await source.take(1);
        expect([deleted.value.op, deleted.key, deleted.value.before]).toEqual(["d", read.key, read.value.after]);
      });
    }

    test("resumes after any record of a transaction, and reads each change with the columns of its time", async () => {
      const db = await database();
      const first = db.start();
      await first.streaming();
      await db.query("BEGIN; UPDATE t SET v = 'x'; DELETE FROM t WHERE id = 1; COMMIT");
      const records = await first.take(5);
      await first.stop();
      await db.query(
        "ALTER TABLE t ADD n int FIRST; INSERT INTO t VALUES (9, 4, 'd'); ALTER TABLE t DROP v; INSERT INTO t VALUES (8, 5); DROP TABLE t",
      );
      const second = db.start({}, records[1].sourceOffset);
      const rest = await second.take(5);
      await second.stop();
      expect(rest.map(summary)).toEqual(["u t 3", "d t 1", "tombstone t 1", "c t 4", "c t 5"]);
      expect(rest.slice(3).map(({ value }) => value.after)).toEqual([
        { n: 9, id: 4, v: "d" },
        { n: 8, id: 5 },
      ]);
      expect(await db.start({}, records[3].sourceOffset).through("c t 5")).toEqual([
        "d t 1",
        "tombstone t 1",
        "c t 4",
        "c t 5",
      ]);
    });

    test("an offset of another server is followed by its GTIDs, and never by its file", async () => {
      const db = await database();
      const first = db.start();
      await first.streaming();
      await first.stop();
      await db.query("INSERT INTO t VALUES (4, 'd')");
      const { gtids, ...offset } = { ...first.offset, odradek_server: "other" };
      expect(await db.start({}, { ...offset, gtids, file: "other.000009" }).through("c t 4")).toEqual(["c t 4"]);
      expect(await db.start({}, offset).failure()).toContain("it is of the server other");
      expect(await db.start({}, { file: offset.file, pos: offset.pos, event: 2, row: 1 }).through("c t 4")).toEqual([
        "c t 4",
      ]);
    });

    test("a snapshot and the stream have each row once, while rows are being written", async () => {
      const db = await database("DO 0");
      let [last, isWriting] = [0, true];
      const writer = (async () => {
        while (isWriting)
          await db.query(Array.from({ length: 20 }, () => `INSERT INTO t VALUES (${++last}, '')`).join(";"));
      })();
      const source = db.start();
      const records = await source.streaming().finally(() => {
        isWriting = false;
      });
      await writer;
      await db.query(`INSERT INTO t VALUES (${++last}, '')`);
      records.push(...(await source.pollUntil((more) => more.at(-1)?.key.id === last)));
      expect(records.map(({ key }) => key.id)).toEqual(Array.from({ length: last }, (_, at) => at + 1));
    });

    test("a row that is deleted after an interrupted snapshot wrote it gets its delete", async () => {
      const db = await database();
      const first = db.start();
      const [record] = await first.take(1);
      await first.stop();
      await db.query("DELETE FROM t WHERE id = 1");
      expect(await db.start({}, record.sourceOffset).through("tombstone t 1")).toEqual([
        "r t 2",
        "r t 3",
        "d t 1",
        "tombstone t 1",
      ]);
    });

    test("takes an incremental snapshot by signal", async () => {
      const db = await database(`CREATE TABLE signals (id varchar(42) PRIMARY KEY, type varchar(32), data text);
        INSERT INTO t VALUES (1, 'a'), (2, 'b'), (3, 'c');
        CREATE TABLE k (id bigint, s varchar(9), b varbinary(2), PRIMARY KEY (id, s, b));
        INSERT INTO k VALUES (9007199254740992, 'a''\\\\', x'00'), (9007199254740992, 'a''\\\\', x'ff'),
          (9007199254740993, '', '')`);
      const source = db.start({
        "snapshot.mode": "no_data",
        "signal.data.collection": `${db.name}.signals`,
        "incremental.snapshot.chunk.size": "1",
      });
      await source.streaming();
      await db.query(
        `INSERT INTO signals VALUES ('1', 'execute-snapshot', '{"data-collections": ["${db.name}.[kt]"]}')`,
      );
      const all = await source.through("r t 3");
      expect(all.filter((each) => each.startsWith("r "))).toEqual(["r k", "r k", "r k", "r t 1", "r t 2", "r t 3"]);
    });

    test.each([
      ["SET binlog_format = STATEMENT; DELETE FROM t", "logged as a statement"],
      ["SET binlog_row_image = MINIMAL; UPDATE t SET v = ''", "binlog_row_image=FULL"],
    ])("fails after %s", async (sql, message) => {
      const db = await database();
      const source = db.start();
      await source.streaming();
      await db.query(sql);
      expect(await source.failure()).toContain(message);
    });

    describe("and definitions", () => definitionTests(flavor, database));
    describe("and an administrator", () => operationTests(flavor, () => server, database));
    describe("and migrations that it has not read yet", () => hidingTests(flavor, database));
    describe("and its rows", () => rowTests(flavor, () => server, database));
    upgradeTests(flavor, () => ({ ...server, sourceSettings }), database);
    describe("and the sink", () => sinkTests(() => server));

    test("validate names a wrong password, a missing privilege and a wrong setting", async () => {
      const validate = (settings = {}) =>
        validated(connector, { ...server.sourceSettings, "topic.prefix": "p", ...settings });
      await validate();
      await expect(validate({ "database.password": "wrong" })).rejects.toThrow("Access denied");
      await expect(
        validate({ "database.hostname": "localhost", "database.ssl.mode": "verify_identity" }),
      ).rejects.toThrow(/certificate|secure connection/);
      await server.query("CREATE USER plain@'127.0.0.1' IDENTIFIED BY 'p'");
      await expect(validate({ "database.user": "plain", "database.password": "p" })).rejects.toThrow("privilege");
      await server.query("SET GLOBAL binlog_format = MIXED");
      await expect(validate().finally(() => server.query("SET GLOBAL binlog_format = ROW"))).rejects.toThrow(
        "binlog_format=ROW (it is MIXED)",
      );
    });

    test("an expired binlog fails the task, or with when_needed causes a snapshot", async () => {
      const db = await database();
      const first = db.start();
      await first.streaming();
      await first.stop();
      await db.query("DELETE FROM t WHERE id = 1");
      await server.query("FLUSH BINARY LOGS");
      const newest = (await server.query("SHOW BINARY LOGS")).at(-1)[0];
      // The server keeps a file until its readers have gone, and its transactions are on disk.
      await until(async () => {
        await server.query(`FLUSH ENGINE LOGS; PURGE BINARY LOGS TO '${newest}'`);
        return (await server.query("SHOW BINARY LOGS")).length === 1;
      }, 200);
      expect(await db.start({}, first.offset).failure()).toContain("The binlog no longer has the changes");
      expect(await db.start({ "snapshot.mode": "when_needed" }, first.offset).through("r t 3")).toEqual([
        "r t 2",
        "r t 3",
      ]);
    });

    test.skipIf(!isLong)(`reconnects after a restart of the server, and repeats no change ${LONG_ONLY}`, async () => {
      const db = await database();
      const source = db.start();
      await source.streaming();
      // An idle server sends a heartbeat every five seconds.
      await Bun.sleep(6000);
      expect([await source.poll(), source.warning]).toEqual([[], null]);
      for (const [id, signal] of [
        [4, "SIGTERM"],
        [5, "SIGKILL"],
      ]) {
        await server.end(signal).then(server.start);
        await db.query(`INSERT INTO t VALUES (${id}, '')`);
        expect(await source.through(`c t ${id}`)).toEqual([`c t ${id}`]);
      }
    });
  });
}
