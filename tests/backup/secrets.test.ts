/** Files with the connectors' passwords. */
import { expect, test } from "bun:test";
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startCluster, until } from "../http/support.ts";

test("Connect's topics are private in the broker's directory and in a backup, which says what it holds", async () => {
  const cluster = await startCluster(1);
  const directory = mkdtempSync(join(tmpdir(), "odradek-secrets-"));
  try {
    const [{ services, listeners }] = cluster.nodes;
    for (const name of ["connect-configs", "orders"]) {
      await cluster.http[0]("POST /topics", { name, settings: { "cleanup.policy": "compact" } });
      await until(() => services.replicas.get(name, 0));
      await cluster.http[0](`POST /topics/${name}/records`, { records: [{ key: "k", value: "password" }] });
    }
    const isPrivate = (path) => (statSync(path).mode & 0o077) === 0;
    expect(isPrivate(services.replicas.get("connect-configs", 0).log.directory)).toBe(true);
    expect(statSync(services.replicas.get("orders", 0).log.directory).mode & 0o777).toBe(0o777 & ~process.umask());

    const address = `127.0.0.1:${listeners.broker[0].port}`;
    const main = join(import.meta.dir, "../../src/main.ts");
    const backup = Bun.spawn([process.execPath, main, "backup", "--bootstrap-server", address, "--to", directory], {
      stderr: "pipe",
    });
    expect(await backup.stderr.text()).toContain("(connect-configs), and with them the connectors' passwords");
    expect(await backup.exited).toBe(0);
    const paths = readdirSync(directory, { recursive: true }).map((name) => join(directory, name));
    const files = paths.filter((path) => statSync(path).isFile());
    expect(files.length).toBeGreaterThan(2);
    expect(files.filter((path) => !isPrivate(path))).toEqual([]);
  } finally {
    await cluster.stop();
    rmSync(directory, { recursive: true });
  }
});
