import { expect, test } from "bun:test";
import { longOnly } from "../../../../base/testing/long.ts";
import { mysql } from "../../../../src/connect/connectors/mysql-source/connector.ts";
import { createCaptureUser, hasMysql, startMysql } from "../../../harness/mysql.ts";
import { until } from "../../../harness/wait.ts";
import { RunningSource } from "../postgres/source-task.ts";

for (const flavor of ["mysql", "mariadb"] as const) {
  const withServers = test.skipIf(!hasMysql(flavor));
  (flavor === "mysql" ? withServers : longOnly(withServers))(
    `a replica of ${flavor} is followed once it has all that was captured`,
    async () => {
      const [primary, replica] = await Promise.all([
        startMysql(flavor),
        startMysql(flavor, ["--server-id=2", "--log-slave-updates=OFF"]),
      ]);
      const running: RunningSource[] = [];
      const start = async (server, offset = null) => {
        const sourceSettings = await createCaptureUser(server);
        return running[
          running.push(new RunningSource({ ...server, sourceSettings, connector: mysql }, {}, offset)) - 1
        ];
      };
      const { port, password } = primary.options;
      const follow =
        flavor === "mysql"
          ? `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${port}, SOURCE_USER = 'admin',
              SOURCE_PASSWORD = '${password}', SOURCE_SSL = 1, SOURCE_AUTO_POSITION = 1`
          : `CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = ${port}, MASTER_USER = 'admin',
              MASTER_PASSWORD = '${password}', MASTER_USE_GTID = slave_pos`;
      const replicated = (count) =>
        until(async () => (await replica.query("SELECT id FROM shop.t").catch(() => [])).length === count);
      try {
        await replica.query(`${follow}; START REPLICA`);
        await until(async () => (await replica.query("SHOW PROCESSLIST")).join().includes("has read all relay log"));
        expect(await (await start(replica)).failure()).toMatch(/it needs log_(replica|slave)_updates=ON/);
        await replica.restartWith(["--log-slave-updates=ON"]);
        await primary.query(
          "CREATE DATABASE shop; CREATE TABLE shop.t (id int PRIMARY KEY); INSERT INTO shop.t VALUES (1)",
        );
        const first = await start(primary);
        await first.streaming();
        await replicated(1);
        await replica.query("STOP REPLICA");
        await primary.query("ALTER TABLE shop.t ADD v int FIRST; INSERT INTO shop.t VALUES (0, 2)");
        await first.pollUntil((records) => records.length > 0 && first.offset.odradek_row === undefined);
        await first.stop();

        expect(await (await start(replica, first.offset)).failure()).toContain("the server lacks the transactions");
        const delay = (seconds) =>
          `CHANGE ${flavor === "mysql" ? "REPLICATION SOURCE TO SOURCE" : "MASTER TO MASTER"}_DELAY = ${seconds}`;
        await replica.query(`${delay(3600)}; START REPLICA`);
        await until(async () => (await replica.query("SHOW PROCESSLIST")).join().includes("_DELAY seconds"));
        const second = await start(replica, first.offset);
        await second.pollUntil(() => second.isStalled);
        expect(second.warning).toContain("has not yet applied the transactions");
        await second.stop();
        await replica.query(`STOP REPLICA; ${delay(0)}; START REPLICA`);
        await replicated(2);
        await replica.query("STOP REPLICA; INSERT INTO shop.t VALUES (7, 3)");
        const records = await (await start(replica, first.offset)).take(1);
        expect(records.map(({ value }) => value.after)).toEqual([{ v: 7, id: 3 }]);
      } finally {
        await Promise.all(running.map((source) => source.stop()));
        await Promise.all([primary.dispose(), replica.dispose()]);
      }
    },
    600_000,
  );
}
