/** A node that comes back at another address, as containers do: its name is the same. Needs the right to mount. */
import { afterAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Kafka, logLevel } from "kafkajs";
import { programCommand } from "../../../bin/locate.cjs";
import { newClusterId } from "../../harness/cluster.ts";
import { root, temporary } from "../../harness/place.ts";
import { freePorts } from "../../harness/ports.ts";
import { run } from "../../harness/process.ts";

const { path, remove } = temporary("moved");
const hosts = join(path, "hosts");
const livesAt = (address: string) => writeFileSync(hosts, `127.0.0.1 localhost\n${address} controller.test\n`);
livesAt("127.0.0.2");

/** In a view of the files of its own, where our names are known. */
const withHosts = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts];
const mayMount = process.platform === "linux" && Bun.spawnSync([...withHosts, "true"], { stderr: "ignore" }).success;
if (!mayMount) console.log("NOT RUN: this user may not mount a file");

const odradek = [...withHosts, "node", join(root, "bin/odradek.mjs")];
const running = new Set<Bun.Subprocess>();
afterAll(async () => {
  for (const each of running) each.kill("SIGTERM");
  await Promise.all([...running].map(({ exited }) => exited));
  remove();
});

async function start(file: string): Promise<Bun.Subprocess> {
  const child = Bun.spawn([...odradek, "start", file], { stdin: "ignore", stdout: "pipe", stderr: "inherit" });
  running.add(child);
  const output = child.stdout.pipeThrough(new TextDecoderStream() as never) as ReadableStream<string>;
  const ready = Promise.withResolvers<void>();
  void (async () => {
    let text = "";
    for await (const piece of output) {
      text += piece;
      if (text.includes("is ready: node")) ready.resolve();
    }
    ready.reject(new Error(text));
  })();
  await ready.promise;
  return child;
}

test("the launcher keeps Bun from caching an address for 30 seconds", () => {
  expect(programCommand(["start"], {}).env.BUN_CONFIG_DNS_TIME_TO_LIVE_SECONDS).toBe("1");
});

test.skipIf(!mayMount)("a controller that is back at another address is found", async () => {
  const [controllerPort, brokerPort] = await freePorts(2);
  const clusterId = newClusterId();
  const files = await Promise.all(
    ["controller", "broker"].map(async (role, index) => {
      const file = join(path, `${role}.properties`);
      const own =
        role === "broker" ? `PLAINTEXT://localhost:${brokerPort}` : `CONTROLLER://controller.test:${controllerPort}`;
      const settings = {
        "process.roles": role,
        "node.id": String(index + 1),
        "controller.quorum.voters": `1@controller.test:${controllerPort}`,
        "controller.listener.names": "CONTROLLER",
        listeners: own,
        "log.dirs": join(path, role),
      };
      writeFileSync(
        file,
        Object.entries(settings)
          .map(([name, value]) => `${name}=${value}\n`)
          .join(""),
      );
      const formatted = await run([...odradek, "storage", "format", "-t", clusterId, "-c", file]);
      expect(formatted).toMatchObject({ exitCode: 0 });
      return file;
    }),
  );
  const [controller] = (await Promise.all(files.map(start))) as [Bun.Subprocess];
  controller.kill("SIGTERM");
  await controller.exited;
  await Bun.sleep(1_000); // the broker looks for it, and learns where it was
  livesAt("127.0.0.3");
  await start(files[0] as string);
  const admin = new Kafka({ brokers: [`localhost:${brokerPort}`], logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  expect(await admin.createTopics({ topics: [{ topic: "found" }], timeout: 60_000 })).toBe(true);
  await admin.disconnect();
});
