/** docs/production-pipeline.md: from PostgreSQL to an Iceberg table, through a reboot of every machine. */
import assert from "node:assert/strict";
import { startPostgres } from "../../harness/postgres.ts";
import { run } from "../../harness/process.ts";
import { until } from "../../harness/wait.ts";
import { startReceiver } from "../../harness/webhook-receiver.ts";
import { PYTHON_HOME } from "../../system/iceberg/support.ts";
import {
  blocksOf,
  buildCluster,
  check,
  enter,
  eventually,
  follow,
  HUB,
  kafka1,
  kafka2,
  kafka3,
  machines,
  onMachines,
  save,
  sectionOf,
  untilRedundant,
  values,
} from "./site.ts";

const PAGE = "production-pipeline";
const READ = `import sys
from pyiceberg.table import StaticTable
table = StaticTable.from_metadata("/var/lib/odradek-connect/files/lake/kafka/shop_public_orders")
print(sorted(row["total"] for row in table.scan().to_arrow().to_pylist()))`;

/** The table's files name each other by their paths on kafka1. */
async function untilTableHas(totals: string): Promise<void> {
  const script = `mount --bind ${kafka1.root}/var/lib /var/lib && exec ${PYTHON_HOME}/bin/python -c "$0"`;
  const holds = ({ stdout }) => stdout.trim() === totals;
  await until(() => run(["unshare", "--mount", "sh", "-c", script, READ]), {
    holds,
    intervalMs: 8_000,
    timeoutMs: 150_000,
  });
}

await onMachines(process.argv[2], async () => {
  const files = { "pg_hba.conf": "host all all all scram-sha-256\n" };
  const postgres = await startPostgres({ settings: { listen_addresses: `127.0.0.1,${HUB}` }, files });
  const shop = await postgres.createDatabase("shop");
  await shop.query(`CREATE TABLE orders (id int PRIMARY KEY, customer text NOT NULL, total int NOT NULL);
    INSERT INTO orders VALUES (1, 'Anna', 30), (2, 'Josef', 20), (3, 'Anna', 12)`);
  using receiver = startReceiver(HUB);
  values.set("port: 5432", `port: ${postgres.port}`).set("change-me", `"${postgres.options.password}"`);
  values.set("https://chat.example.org/hooks/SECRET", receiver.url);
  await buildCluster();

  await follow(PAGE, "Start a Connect worker");
  save(kafka1, "shop.yaml", blocksOf(sectionOf(PAGE, "Copy the tables"), "yaml")[0]);
  await follow(PAGE, "Copy the tables");
  await check("backups", async () => assert.match(await follow("backup", "Back up every night"), /Verified 1 backup/));
  await check("notifications", () => follow(PAGE, "Get notified"));
  await untilTableHas("[12, 20, 30]");
  await check("the registry", async () =>
    assert.match(await follow(PAGE, "Look at the records"), /shop.public.orders-value.*valueDecoded.*Josef/s),
  );
  await check("the sink's lag", async () => {
    await enter(
      kafka1,
      `echo odradek.connect.urls=http://localhost:8083 >> /etc/odradek/server.properties
      odradek brokers safe-to-stop --wait && systemctl restart odradek`,
    );
    const { password, ca } = JSON.parse(await enter(kafka1, "odradek users add watch --preset viewer --json"));
    const options = { tls: { ca }, headers: { authorization: `Basic ${btoa(`watch:${password}`)}` } };
    const holds = (text) => text.includes('"group":"shop.connect-lake","lag":0');
    const read = async () => (await fetch("https://kafka1:8092/api/v1/connectors", options)).text();
    await until(read, { holds, intervalMs: 2_000, timeoutMs: 150_000 });
  });
  await check("Streams", async () => {
    save(kafka3, "totals.ts", blocksOf(sectionOf(PAGE, "Process them"), "js")[0]);
    await follow(PAGE, "Process them");
    await eventually(kafka3, "cat totals.log; odradek search --topic shop.totals", /"value":"?42/);
    await eventually(kafka3, "odradek get-offsets --topic 'shop.sums.*repartition' --time earliest", /:[1-9]\d*$/m);
  });
  await check("a consumer of the same prefix", async () => {
    await enter(
      kafka3,
      `odradek users add lake --preset consumer --prefix shop. --output lake.properties
      odradek iceberg --command-config lake.properties --topics shop.public.orders --warehouse lake > lake.log 2>&1 &`,
    );
    await eventually(kafka3, "cat lake.log", /Committed to table/);
    assert.doesNotMatch(await enter(kafka3, "odradek topics --command-config lake.properties --list"), /connect/);
  });
  await check("the services' users", async () => {
    assert.match(
      (await kafka1.run("runuser -u odradek-connect -- cat /etc/odradek/certificates/node.pem")).stderr,
      /denied/,
    );
    assert.match(
      (await kafka1.run("runuser -u odradek -- cat /etc/odradek-connect/client.properties")).stderr,
      /denied/,
    );
    assert.match((await kafka1.run("odradek backup --service --to /srv/b")).stderr, /does not get the node's key/);
  });

  // As if the machine had been off at the time of its backup.
  await enter(kafka2, "touch -d '2 days ago' /var/lib/systemd/timers/stamp-odradek-backup.timer");
  await Promise.all(machines.map((each) => each.reboot()));
  await shop.query("UPDATE orders SET total = 25 WHERE id = 2; DELETE FROM orders WHERE id = 1");
  await untilTableHas("[12, 25]");
  await untilRedundant();
  await check("the missed backup", () =>
    eventually(kafka2, "odradek backup --from /var/backups/odradek --verify", /Verified 2 backups/),
  );
  const before = receiver.messages.length;
  await follow(PAGE, "Get notified", 1);
  assert(receiver.messages.length > before);
  await check("a first backup that reports something", async () => {
    await enter(kafka2, "find /var/backups/odradek/data -type f -delete");
    const withErrors = (text) => text.replace("--keep 30d", "$& 2>&1");
    assert.match(await follow("backup", "Back up every night", 1, 2, withErrors), /something is missing/);
  });
  await follow(PAGE, "Remove the services");
  await postgres.dispose();
});
