/** The self-contained executable for this machine, run in an empty folder without Node or Bun on the PATH. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { version } from "../../../package.json";
import { Produce } from "../../../protocol/generated/produce.ts";
import { buildBatch, Reader, requestFrame } from "../../../protocol/index.ts";
import { codecs } from "../../../protocol/records/codecs.ts";
import { tools } from "../../../src/cli/command-list.ts";
import { propertiesOf } from "../../../src/cli/node/local-cluster/nodes.ts";
import { buildBinary, hostTarget, isTarget } from "../../../tools/build-binary.ts";
import { acceptsConnections, consoleScript, onAnyPorts, portOf, run, untilReady } from "../../harness/launched.ts";
import { temporary } from "../../harness/place.ts";
import { reservePort } from "../../harness/ports.ts";
import { until } from "../../harness/wait.ts";
import { checkConnectorTutorial } from "./support/connector.ts";
import { checkS3 } from "./support/s3.ts";
import { checkWordCount, growStore } from "./support/streams.ts";
import { checkWorkers, hasWorkers } from "./support/workers.ts";

const canMount =
  Bun.which("unshare") !== null && Bun.spawnSync(["unshare", "-rm", "mount", "-t", "tmpfs", "tmpfs", tmpdir()]).success;

describe.skipIf(!isTarget(hostTarget))("the executable", () => {
  const home = temporary("binary").path;
  const binary = join(home, "odradek");
  const running: Bun.Subprocess[] = [];
  let folder: string;

  beforeAll(() => buildBinary(hostTarget, binary), 300_000);
  afterAll(() => rmSync(home, { recursive: true, force: true }));
  beforeEach(() => {
    folder = mkdtempSync(join(home, "run-"));
  });
  afterEach(async () => {
    for (const each of running) each.kill("SIGKILL");
    await Promise.all(running.splice(0).map((each) => each.exited));
  });

  function launch(...args: string[]) {
    const launched = Bun.spawn([binary, ...args], { cwd: folder, env: {}, stdin: "ignore", stderr: "pipe" });
    running.push(launched);
    return launched;
  }

  test("prints its version, and ignores the folder's bunfig.toml", () => {
    writeFileSync(join(folder, "preload.ts"), 'console.log("preloaded");');
    writeFileSync(join(folder, "bunfig.toml"), 'preload = ["./preload.ts"]');
    expect(run(folder, binary, "--version")).toBe(`${version}\n`);
  });

  test("serves despite a .env and a SIGHUP, stops cleanly, and verifies its data", async () => {
    writeFileSync(join(folder, ".env"), "KAFKA_NODE_ID=7\n");
    const broker = launch("start", "--environment", ...onAnyPorts);
    const summary = await untilReady(broker);
    expect(summary).toContain("is ready: node 1 of cluster");
    broker.kill("SIGHUP");
    expect(await acceptsConnections(portOf(summary))).toBe(true);
    broker.kill("SIGTERM");
    expect(await broker.exited).toBe(0);
    let rest = "";
    for await (const chunk of broker.stdout) rest += Buffer.from(chunk);
    expect(rest).toContain("SIGTERM");
    expect(await launch("verify", "data").exited).toBe(0);
  });

  test("runs a Streams application with its stores", async () => {
    const summary = await untilReady(launch("start", ...onAnyPorts));
    await checkWordCount([binary, "streams", "run"], folder, portOf(summary));
    const grown = await growStore(
      [binary, "streams", "run"],
      folder,
      `localhost:${portOf(summary)}`,
      "odradek/streams",
      "lines",
    );
    expect(grown.files).toEqual(["rows.rdb"]);
  });

  test("runs connectors of the user's own", async () => {
    await checkConnectorTutorial(binary, folder, portOf(await untilReady(launch("start", ...onAnyPorts))));
  });

  test("has every tool, also through a link with the script's name", () => {
    for (const name of Object.keys(tools)) expect(run(folder, binary, name, "--help")).toContain(`odradek ${name}`);
    symlinkSync(binary, join(folder, "kafka-topics.sh"));
    const { stdout, stderr } = Bun.spawnSync(["./kafka-topics.sh", "--help"], { cwd: folder });
    expect(`${stdout}${stderr}`).toContain("--replication-factor");
  });

  test("runs a ZooKeeper endpoint as the image does, and stops it through a link", async () => {
    const [client, controller] = [await reservePort(), await reservePort()];
    writeFileSync(join(folder, "zoo.cfg"), `dataDir=z\nclientPort=${client}\nclientPortAddress=localhost`);
    const command = [binary, "start", "--zookeeper", "zoo.cfg", "--environment"];
    const listener = ["--override", `listeners=CONTROLLER://localhost:${controller}`];
    const env = { ODRADEK_HEALTH_FILE: join(folder, "health") };
    const endpoint = Bun.spawn([...command, ...listener], { cwd: folder, env });
    running.push(endpoint);
    await until(() => existsSync(env.ODRADEK_HEALTH_FILE) || endpoint.exitCode !== null);
    for (const name of ["zkServer.sh", "zookeeper-server-stop"]) symlinkSync(binary, join(folder, name));
    expect(run(folder, "./zkServer.sh", "status", "zoo.cfg")).toContain("Mode: standalone");
    run(folder, "./zookeeper-server-stop");
    expect([await endpoint.exited, existsSync(env.ODRADEK_HEALTH_FILE)]).toEqual([0, false]);
  });

  test("serves the console", async () => {
    expect(await consoleScript(await untilReady(launch("start", ...onAnyPorts)))).toContain("Send your first record");
  });

  test("uploads to S3 with credentials from web identity", () => checkS3(binary, folder, "web identity"));

  test("accepts batches of every codec", async () => {
    const port = portOf(await untilReady(launch("start", ...onAnyPorts)));
    run(folder, binary, "topics", "--bootstrap-server", `localhost:${port}`, "--create", "--topic", "orders");
    const socket = connect(port, "127.0.0.1");
    const errorCodes = [];
    for (const codec of codecs) {
      const records = buildBatch([{ timestamp: Date.now(), value: codec.repeat(100) }], { codec });
      const topicData = [{ name: "orders", partitionData: [{ index: 0, records }] }];
      const request = { transactionalId: null, acks: 1, timeoutMs: 60_000, topicData };
      socket.write(Buffer.concat(requestFrame(Produce, request, 7, { correlationId: 0, clientId: null })));
      const [frame] = await once(socket, "data");
      errorCodes.push(Produce.readResponse(new Reader(frame, 8), 7).responses[0].partitionResponses[0].errorCode);
    }
    socket.destroy();
    expect(errorCodes).toEqual(codecs.map(() => 0));
  });

  test.skipIf(!hasWorkers)("starts itself as a worker thread", () =>
    checkWorkers(launch("start", "--log-level", "debug", ...onAnyPorts), (bootstrap) => {
      run(folder, binary, "topics", "--bootstrap-server", bootstrap, "--create", "--topic", "orders");
    }),
  );

  test.skipIf(process.platform !== "linux")("loads its native addons from memory if TMPDIR is missing", () => {
    const { exitCode, stdout } = Bun.spawnSync([binary, "--version"], { env: { TMPDIR: join(folder, "missing") } });
    expect([exitCode, stdout.toString()]).toEqual([0, `${version}\n`]);
  });

  test.skipIf(!canMount)("refuses to run if it cannot load its native addons", () => {
    const script = 'mount -t tmpfs -o noexec tmpfs "$0" && TMPDIR="$0" exec "$@"';
    const command = ["unshare", "-rm", "sh", "-c", script, folder, binary, "start", ...onAnyPorts];
    const { exitCode, stderr } = Bun.spawnSync(command, { cwd: folder, timeout: 60_000 });
    expect(stderr.toString()).toContain("Set TMPDIR to a writable directory");
    expect(exitCode).toBe(2);
  });

  test("--nodes starts copies of it, which exit when it is killed", async () => {
    const ports = [await reservePort(), await reservePort()];
    mkdirSync(join(folder, "data"));
    const properties = propertiesOf(1, 1, join(folder, "data")).replace(/:909(\d)/g, (_, n) => `:${ports[n - 2]}`);
    writeFileSync(join(folder, "data", "node-1.properties"), properties.replace(":8092", ":0"));
    const supervisor = launch("start", "--nodes", "1");
    await untilReady(supervisor);
    expect(await acceptsConnections(ports[0])).toBe(true);
    supervisor.kill("SIGKILL");
    await until(async () => !(await acceptsConnections(ports[0])), 10);
  });

  test("caches DNS results for one second", async () => {
    const probe = join(home, "dns-ttl");
    await buildBinary(hostTarget, probe, join(import.meta.dir, "support", "dns-ttl.ts"));
    expect(run(folder, probe)).toBe("0\n");
  });
});
