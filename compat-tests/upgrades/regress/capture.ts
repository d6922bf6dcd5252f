/** Change capture through the day's cluster, into a JDBC sink whose table rejects a row for a while. */
import { join } from "node:path";
import { type ConnectWorker, startConnectWorker } from "../../../tests/harness/connect-worker.ts";
import { folder } from "../../../tests/harness/place.ts";
import { type Database, type Postgres, startPostgres } from "../../../tests/harness/postgres.ts";
import { bunOf } from "../../../tests/harness/release-dependencies.ts";
import { compareRows, type Findings } from "../../../tests/harness/rows.ts";
import { newTopic } from "../../../tests/harness/topics.ts";
import { TIMEOUT_MS, until } from "../../../tests/harness/wait.ts";
import type { UsedDeployment } from "./deployment.ts";
import { PARTITIONS } from "./used-state.ts";

const TOPIC = "shop.public.stock";
const COLUMNS = "id int PRIMARY KEY, amount int, note text";

export class Capture {
  readonly #server: Postgres;
  readonly #shop: Database;
  readonly #worker: ConnectWorker;
  #round = 0;

  /** The worker is of the built checkout. `cleanup` gets what ends it and the database. */
  static async start(deployment: UsedDeployment, checkout: string, cleanup: AsyncDisposableStack): Promise<Capture> {
    const { client, bootstrap, home, plan } = deployment;
    const server = cleanup.adopt(await startPostgres(), (each) => each.dispose());
    const shop = await server.createDatabase("shop");
    await shop.query(`CREATE TABLE stock (${COLUMNS}); INSERT INTO stock SELECT g, g FROM generate_series(1, 500) g`);
    // A sequence advances although its transaction is rolled back, so it shows that the table has rejected a row.
    await server.query(`CREATE SEQUENCE rejections; CREATE TABLE shop_public_stock (${COLUMNS},
      CONSTRAINT positive CHECK (CASE WHEN amount >= 0 THEN true ELSE nextval('rejections') < 0 END))`);
    await newTopic(client, TOPIC, PARTITIONS, {}, plan.nodes);
    const source = {
      name: "source",
      "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
      ...shop.sourceSettings,
      "topic.prefix": "shop",
    };
    const sink = {
      name: "copy",
      "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
      topics: TOPIC,
      "connection.url": `${server.jdbcUrl}?user=postgres`,
      "connection.password": server.options.password,
      "insert.mode": "upsert",
      "primary.key.mode": "record_key",
      "delete.enabled": "true",
    };
    const program = join(checkout, "dist/main.js");
    const worker = await startConnectWorker({
      ...{ kind: "odradek", mode: "standalone", bootstrap, directory: folder(home, "connect") },
      command: [bunOf(program), program, "connect-standalone"],
      connectors: [source, sink],
    });
    cleanup.defer(() => worker.end("SIGKILL").then(() => {}));
    return new Capture(server, shop, worker);
  }

  private constructor(server: Postgres, shop: Database, worker: ConnectWorker) {
    this.#server = server;
    this.#shop = shop;
    this.#worker = worker;
  }

  /** The copy rejects one row of the second round, until the third. No later change replaces that row. */
  async change(): Promise<void> {
    const round = ++this.#round;
    if (round === 2) await this.#shop.query("INSERT INTO stock VALUES (0, -1)");
    if (round === 3) {
      const hasRejected = async () => (await this.#server.query("SELECT 1 FROM rejections WHERE is_called")).length > 0;
      await until(hasRejected, { what: "the copy to reject a row", intervalMs: 500, timeoutMs: TIMEOUT_MS });
      await this.#server.query("ALTER TABLE shop_public_stock DROP CONSTRAINT positive");
    }
    await this.#shop.query(`UPDATE stock SET amount = amount + 1, note = 'round ${round}' WHERE id % 3 = 1;
      UPDATE stock SET note = NULL WHERE id % 30 = ${3 * round + 1};
      UPDATE stock SET id = -id WHERE id = ${100 + round};
      DELETE FROM stock WHERE id % 50 = ${round}; INSERT INTO stock VALUES (${1_000 + round}, 0)`);
  }

  /** What differs in the copy after it has had ample time. */
  async differences(): Promise<string[]> {
    const deadlineMs = performance.now() + TIMEOUT_MS;
    const compare = async (): Promise<Findings> => {
      const findings: Findings = new Map();
      const [source, copy] = [
        await this.#shop.query("TABLE stock"),
        await this.#server.query("TABLE shop_public_stock"),
      ];
      compareRows(findings, "the sink's table", ["id"], source, copy);
      const status = JSON.stringify((await this.#worker.request("GET", "/connectors?expand=status")).body);
      const [, problem] = /"(?:trace|reason)":"([^"]{1,200})/.exec(status) ?? [];
      return problem === undefined ? findings : findings.set("a connector's status", problem);
    };
    const holds = ({ size }: Findings): boolean => size === 0 || performance.now() > deadlineMs;
    return Array.from(await until(compare, { holds, intervalMs: 500 }), ([what, example]) => `${what}: ${example}`);
  }
}
