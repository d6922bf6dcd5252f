import { expect, test } from "bun:test";
import { truncateSync } from "node:fs";
import { join } from "node:path";
import { mysql } from "../../../../src/connect/connectors/mysql-source/connector.ts";
import { hasMysql, startMysql } from "../../../harness/mysql.ts";
import { RunningSource } from "../postgres/source-task.ts";

// MySQL truncates an incomplete transaction in its crash recovery. MariaDB keeps it, and cannot read past it.
test.skipIf(!hasMysql("mariadb"))(
  "a binlog that a crash has left with half an event is a lost position",
  async () => {
    const server = await startMysql("mariadb", ["--innodb-flush-log-at-trx-commit=1"]);
    const running = [];
    const start = (settings, offset) => {
      running.push(new RunningSource({ ...server, connector: mysql }, settings, offset));
      return running.at(-1);
    };
    try {
      await server.query("CREATE DATABASE shop; CREATE TABLE shop.t (id int PRIMARY KEY, note text)");
      const first = start();
      await first.streaming();
      await first.stop();
      await server.query("INSERT INTO shop.t VALUES (1, ''); INSERT INTO shop.t VALUES (2, repeat('x', 5000))");
      await server.query("FLUSH LOCAL ENGINE LOGS");
      const [[directory]] = await server.query("SELECT @@datadir");
      const [[file, size]] = await server.query("SHOW MASTER STATUS");
      await server.end("SIGKILL");
      truncateSync(join(directory, file), Number(size) - 2_000);
      await server.start();
      await server.query("INSERT INTO shop.t VALUES (3, '')");

      expect(await start({}, first.offset).failure()).toMatch(/middle of event.*snapshot\.mode=when_needed/);
      const second = start({ "snapshot.mode": "when_needed" }, first.offset);
      expect((await second.through("r t 3")).slice(-3)).toEqual(["r t 1", "r t 2", "r t 3"]);
      await server.query("INSERT INTO shop.t VALUES (4, '')");
      expect(await second.through("c t 4")).toEqual(["c t 4"]);
    } finally {
      await Promise.all(running.map((source) => source.stop()));
      await server.dispose();
    }
  },
  600_000,
);
