/** The manual's blocks, run as written and in their order, through to a consumed record. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { available, has, root } from "../harness/place.ts";
import { blocks, Shell, steps } from "../harness/shell.ts";
import { until } from "../harness/wait.ts";

const TIMEOUT_MS = 300_000;
let shell: Shell;
beforeEach(async () => {
  shell = new Shell();
  await shell.movePorts(2181, 8092, 9092, 9093);
});
afterEach(() => shell.close(), 120_000);

const consume = (topic: string, server = "localhost:9092") =>
  shell.run(
    `kafka-console-consumer.sh --bootstrap-server ${server} --topic ${topic} --from-beginning --max-messages 1`,
  );
const produce = (topic: string, server = "localhost:9092") =>
  shell.run(`echo hello | kafka-console-producer.sh --bootstrap-server ${server} --topic ${topic}`);

const copy = (file: string) => shell.append(file, readFileSync(join(root, file), "utf8"));

test.skipIf(!available("openssl", has("openssl")))(
  "security.md and acls.md, on one node",
  async () => {
    const [certificates, server, format, client, firstRecord] = steps("docs/security.md", "Start a node with TLS");
    const [renewal] = steps("docs/security.md", "Replace a certificate");
    await shell.run(certificates);
    shell.append("server.properties", server);
    shell.append("client.properties", client);
    await shell.run(format.split("\n")[0]);
    const first = await shell.start("odradek start server.properties");
    expect(first.output).not.toContain("cannot work");
    expect(await shell.run(firstRecord)).toEndWith("\nhello\n");
    await shell.run(renewal);
    await first.stop();

    const [plain, admin] = steps("docs/security.md", "PLAIN");
    const [authorizer, acls, asAlice] = steps("docs/acls.md", "Give a user access to a topic");
    shell.append("server.properties", plain + authorizer);
    shell.append("admin.properties", admin);
    const second = await shell.start("odradek start server.properties");
    await shell.run(steps("docs/security.md", "SCRAM")[0]);
    expect(await shell.run(acls)).toContain("principal=User:alice");
    expect(await shell.run(asAlice)).toBe("hello\n");
    const doctor = "odradek doctor --bootstrap-server localhost:9092 --command-config";
    expect(await shell.run(`${doctor} admin.properties`)).toEndWith("No problem found.\n");
    expect(await shell.run(`${doctor} alice.properties`)).toMatch(/SKIPPED +Cannot check whether clients.*but \d/s);
    await second.stop();

    shell.append("server.properties", blocks("docs/security.md", "Between nodes")[0]);
    await shell.start("odradek start server.properties");
    expect(await shell.run(`${doctor} admin.properties`)).toEndWith("No problem found.\n");
  },
  TIMEOUT_MS,
);

test.skipIf(!available("curl", has("curl")))(
  "cli.md, http.md and tiered-storage.md, on one node",
  async () => {
    const [settings, createTiered] = blocks("docs/tiered-storage.md", "");
    copy("config/kraft/server.properties");
    // As the page says for trying it out, and with the topic's hour of local retention cut short.
    const local = settings.replace("s3://bucket/prefix", `file://${shell.path}/store`).replace(/^.*endpoint=.*$/m, "");
    const quick = [
      "log.initial.task.delay.ms=0",
      "log.retention.check.interval.ms=200",
      "remote.log.manager.task.interval.ms=200",
    ];
    shell.append(
      "config/kraft/server.properties",
      `${local}${quick.join("\n")}\nodradek.http.listener=localhost:8092\n`,
    );
    await shell.run(/^bin\/kafka-storage.sh format .*$/m.exec(readFileSync(join(root, "docs/cli.md"), "utf8"))[0]);
    await shell.start("bin/kafka-server-start.sh config/kraft/server.properties");

    // The default address is not ours here.
    const commands = blocks("docs/cli.md", "")[0].replace("odradek topics", "$& --bootstrap-server localhost:9092");
    expect(await shell.run(commands)).toContain('"orders"');

    await shell.run("kafka-topics.sh --bootstrap-server localhost:9092 --create --topic hello");
    // The last command follows the topic for ever.
    const [post, get] = blocks("docs/http.md", "")[0].split("\n");
    await shell.run(post);
    expect(await shell.run(get)).toContain('"hi"');
    expect(await consume("hello")).toBe("hi\n");

    const tiered = createTiered.replace("odradek topics", "$& --bootstrap-server localhost:9092");
    await shell.run(tiered.replace("local.retention.ms=3600000", "local.retention.ms=1"));
    await produce("events");
    const log = join(shell.path, "data/events-0");
    await until(() => !readdirSync(log).includes("00000000000000000000.log"));
    expect(await consume("events")).toBe("hello\n");
  },
  TIMEOUT_MS,
);

test(
  "zookeeper.md: the classic quickstart",
  async () => {
    for (const file of ["config/zookeeper.properties", "config/server.properties"]) copy(file);
    shell.append("config/zookeeper.properties", "listeners=CONTROLLER://localhost:9093\n");
    const [zooKeeper, broker, create] = blocks("docs/zookeeper.md", "")[0].split("\n");
    await shell.start(zooKeeper);
    await shell.start(broker);
    await shell.run(create);
    await produce("hello");
    expect(await consume("hello")).toBe("hello\n");
  },
  TIMEOUT_MS,
);

test(
  "clusters.md: three machines",
  async () => {
    const [properties, ids, formatAndStart, status] = steps("docs/clusters.md", "On several machines");
    // Machine N is a directory, and has the ports N9092 and N9093 of loopback.
    await shell.close();
    shell = new Shell();
    shell.replace(/kafka(\d):(909\d)/g, "localhost:$1$2");
    await shell.movePorts(...[1, 2, 3].flatMap((id) => [id * 10_000 + 9092, id * 10_000 + 9093]));
    const variables = await shell.run(`${ids}declare -p CLUSTER_ID VOTERS`);
    const [format, start] = formatAndStart.split("\n");
    const machines = [1, 2, 3].map(async (id) => {
      const own = properties
        .replace("node.id=1", `node.id=${id}`)
        .replaceAll(/:\/\/(kafka1)?:/g, `://kafka${id}:`)
        .replace("/var/lib/odradek", `${shell.path}/${id}/data`);
      shell.append(`${id}/server.properties`, own);
      await shell.run(`${variables}cd ${id}\n${format}`);
      return shell.start(start.replace("server.properties", `${id}/server.properties`));
    });
    for (const { output } of await Promise.all(machines)) expect(output).not.toContain("cannot work");
    // The exit code also depends on how full this machine's disk is.
    const verdict = () => shell.run(status).catch(({ message }) => message);
    await until(async () => (await verdict()).includes("The cluster survives the loss of any node."));
    await produce("hello", "kafka1:9092");
    expect(await consume("hello", "kafka2:9092")).toBe("hello\n");
  },
  TIMEOUT_MS,
);

test.skipIf(!available("openssl", has("openssl")) || process.platform !== "linux")(
  "security.md: a secure cluster, and a fourth node that keeps the third's addresses",
  async () => {
    const [prepare, properties, formatAndStart, admin, doctor] = steps("docs/security.md", "A secure cluster");
    // Machine N is a directory and the address 127.0.0.N, which only its own certificate names.
    await shell.movePorts(9094);
    shell.replace(/kafka(\d):/g, "127.0.0.$1:");
    shell.replace(/DNS:\$host/g, "IP:127.0.0.$(echo $host | tr -dc 0-9)");
    shell.replace(/\/etc\/odradek/g, shell.path);
    const variables = await shell.run(`${prepare}declare -p CLUSTER_ID VOTERS`);
    const [format] = formatAndStart.split("odradek start");
    const fileOf = (id, host = `kafka${id}`) =>
      properties
        .replace("node.id=1", `node.id=${id}`)
        .replaceAll("/kafka1", `/${host}`)
        .replaceAll("://:", `://kafka${id}:`)
        .replace("/var/lib/odradek", `${shell.path}/${id}/data`);
    const machines = [1, 2, 3].map(async (id) => {
      shell.append(`${id}/server.properties`, fileOf(id));
      await shell.run(`${variables}cd ${id}\n${format}`);
      await shell.start(`odradek start ${id}/server.properties`);
    });
    await Promise.all(machines);
    shell.append("admin.properties", admin);
    await produce("hello", "kafka1:9092 --command-config admin.properties");
    expect(await consume("hello", "kafka2:9092 --command-config admin.properties")).toBe("hello\n");
    await until(() => shell.run(doctor), {
      holds: (text) => text.endsWith("No problem found.\n"),
      retries: () => true,
    });

    const [asNode, reset] = steps("docs/security.md", "I forgot the admin's password");
    shell.append("node.properties", asNode);
    expect(await shell.run(reset)).toBe("Completed updating config for user admin.\n");
    shell.append("admin.properties", admin.replace("change-me", "change-me-again"));
    await until(() => consume("hello", "kafka1:9092 --command-config admin.properties"), { retries: () => true });

    shell.append("4/server.properties", fileOf(4, "kafka3"));
    await shell.run(
      `${variables}odradek storage format --config 4/server.properties --cluster-id "$CLUSTER_ID" --no-initial-controllers`,
    );
    const fourth = await shell.start("odradek start 4/server.properties", /is ready|already advertises/);
    expect(fourth.output).toContain("Broker 3 already advertises 127.0.0.3:");
  },
  TIMEOUT_MS,
);
