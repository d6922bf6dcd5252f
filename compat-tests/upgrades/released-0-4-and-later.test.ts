/**
 * The backups, group ACLs, console sessions, topic policies and retry topics that releases since 0.4 wrote hold in
 * this commit. Their connectors are in postgres-connectors.test.ts, tests/system/connect/mysql/upgrade-cases.ts and
 * compat-tests/clients/iceberg-engines/edges.test.ts.
 */
import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { eachCase } from "../../base/testing/long.ts";
import { runCommand } from "../../src/cli/testing/run.ts";
import { Kafka, logLevel } from "../../src/lib/client.ts";
import { withAdmin } from "../../tests/harness/admin.ts";
import { type Broker, startOdradek } from "../../tests/harness/brokers.ts";
import { basic, withUsers } from "../../tests/harness/http.ts";
import { odradekProgram } from "../../tests/harness/launch.ts";
import { clientOf } from "../../tests/harness/load/kafkajs-load.ts";
import { folder, temporary } from "../../tests/harness/place.ts";
import { freePorts } from "../../tests/harness/ports.ts";
import { run } from "../../tests/harness/process.ts";
import { casesSince, checkOut, hasCommit, RELEASE_0_4, RELEASES_SINCE_0_4 } from "../../tests/harness/releases.ts";
import { connect, newTopic, readPartition, transactor, valuesOf, write } from "../../tests/harness/topics.ts";
import { until } from "../../tests/harness/wait.ts";
import { browse, ssoSettingsFor, startMockProvider } from "../../tests/integration/http/mock-provider.ts";

setDefaultTimeout(240_000);

/** Runs a command of this commit, and returns its output. */
async function command(name: string, ...args: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await runCommand(name, args);
  expect(exitCode, stdout + stderr).toBe(0);
  return stdout;
}

const at = ({ bootstrap }: Pick<Broker, "bootstrap">): string[] => ["--bootstrap-server", bootstrap];

const eachRelease = eachCase(describe.skipIf(!hasCommit(RELEASE_0_4)), casesSince(RELEASE_0_4));
eachRelease("after an upgrade from %s", (_version, commit) => upgradeTests(commit));

function upgradeTests(commit: string): void {
  let place: ReturnType<typeof temporary>;
  let released: string;
  beforeAll(async () => {
    place = temporary("released");
    released = await checkOut(commit, folder(place.path, "checkout"));
  });
  afterAll(() => place.remove());

  async function releasedCommand(...args: string[]): Promise<void> {
    const { exitCode, stdout, stderr } = await run([process.execPath, released, ...args]);
    expect(exitCode, stdout + stderr).toBe(0);
  }

  test("its backup is verified, restored whole, and continued by a new one", async () => {
    await using stack = new AsyncDisposableStack();
    const settings = {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:ANONYMOUS",
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.num.partitions": "1",
    };
    const source = stack.adopt(await startOdradek({ settings, program: released }), (each) => each.dispose());
    const target = stack.adopt(await startOdradek({ settings }), (each) => each.dispose());
    const from = stack.adopt(await connect(source.bootstrap), (each) => each.close());
    const to = stack.adopt(await connect(target.bootstrap), (each) => each.close());
    const location = join(place.path, "backup");

    await newTopic(from, "orders", 2, { "max.message.bytes": "77777" });
    await write(from, "orders", ["a", "b"], 0, { codec: "gzip" });
    const transactions = stack.use(await transactor(source.bootstrap, "payments"));
    for (const value of ["aborted", "committed"]) {
      await transactions.send("orders", value);
      await transactions.end(value === "committed");
    }
    for (const partition of [0, 1]) {
      await until(async () => (await valuesOf(from, "orders", partition)).includes("committed"));
    }
    const offsets = { groupId: "billing", topic: "orders", partitions: [{ partition: 0, offset: "1" }] };
    await withAdmin(clientOf(source), (admin) => admin.setOffsets(offsets));
    await command("acls", ...at(source), "--add", "--allow-principal", "Group:staff", "--preset", "viewer");
    await releasedCommand("backup", ...at(source), "--to", location);

    await command("backup", "--from", location, "--verify");
    await command("restore", ...at(target), "--from", location);
    for (const partition of [0, 1]) {
      const { records } = await readPartition(from, "orders", partition);
      expect((await readPartition(to, "orders", partition)).records).toEqual(records);
    }
    expect(await valuesOf(to, "orders")).toEqual(["a", "b", "committed"]);
    expect(await command("topics", ...at(target), "--describe", "--topic", "orders")).toContain("bytes=77777");
    const aclsOf = async (broker: Broker) => (await command("acls", ...at(broker), "--list")).split("\n").sort();
    expect(await aclsOf(target)).toEqual(await aclsOf(source));
    const [{ partitions }] = await withAdmin(clientOf(target), (admin) => admin.fetchOffsets({ groupId: "billing" }));
    expect(partitions).toMatchObject(offsets.partitions);

    await write(from, "orders", ["later"]);
    await command("backup", ...at(source), "--to", location);
    await command("restore", ...at(target), "--from", location, "--topics", "orders", "--rename", "orders=again");
    expect(await valuesOf(to, "again")).toEqual(["a", "b", "committed", "later"]);
  });

  test("its group ACLs and sessions allow and deny the same", async () => {
    await using stack = new AsyncDisposableStack();
    const provider = stack.adopt(await startMockProvider(), (each) => each.stop());
    const [client, internal, controller, http] = await freePorts(4);
    const origin = `http://localhost:${http}`;
    const listeners = `CLIENT://localhost:${client},INTERNAL://localhost:${internal},CONTROLLER://localhost:${controller}`;
    const settings = {
      ...withUsers(["bob", "eve"]),
      ...ssoSettingsFor(provider, origin),
      "odradek.sso.allowed.principals": "Group:staff;User:visitor",
      listeners,
      "advertised.listeners": listeners,
      "inter.broker.listener.name": "INTERNAL",
      "controller.quorum.bootstrap.servers": `localhost:${controller}`,
      "odradek.http.listener": `localhost:${http}`,
    };
    let broker = await startOdradek({ settings, program: released });
    stack.defer(() => broker.dispose());
    const server = at({ bootstrap: `localhost:${internal}` });
    for (const topic of ["orders", "salaries"]) await command("topics", ...server, "--create", "--topic", topic);
    const addAcls = (args: string) => releasedCommand("acls", ...server, "--add", ...args.split(" "));
    await addAcls("--allow-principal Group:staff --preset viewer");
    await addAcls("--deny-principal Group:staff --operation All --topic salaries");
    await addAcls("--allow-principal User:bob --member-of staff");

    async function signIn(sub: string, groups: string[]): Promise<Record<string, string>> {
      provider.reset({ claims: { sub, groups } });
      return (await browse(`${origin}/auth/login`)).headers;
    }
    // With so many groups, the cookie holds only those that ACLs name.
    const manyGroups = [...Array.from({ length: 300 }, () => crypto.randomUUID()), "staff"];
    const users = {
      member: basic("bob"),
      stranger: basic("eve"),
      session: await signIn("ann", ["staff"]),
      sessionWithManyGroups: await signIn("max", manyGroups),
      signedOut: await signIn("kim", ["staff"]),
    };
    const signOut = await fetch(`${origin}/api/v1/session`, { method: "DELETE", headers: users.signedOut });
    expect(signOut.ok, await signOut.text()).toBe(true);

    async function statuses(): Promise<Record<string, number[]>> {
      const found = {};
      for (const [name, headers] of Object.entries(users)) {
        const get = async (topic: string) => (await fetch(`${origin}/api/v1/topics/${topic}`, { headers })).status;
        found[name] = [await get("orders"), await get("salaries")];
      }
      return found;
    }
    const expected = {
      member: [200, 403],
      stranger: [403, 403],
      session: [200, 403],
      sessionWithManyGroups: [200, 403],
      signedOut: [401, 401],
    };
    expect(await statuses()).toEqual(expected);
    for (const program of commit === RELEASES_SINCE_0_4.at(-1)?.[1] ? [odradekProgram, released] : [odradekProgram]) {
      expect(await broker.stop()).toBe(0);
      broker = await broker.replacedBy(program);
      expect(await statuses()).toEqual(expected);
    }
  });

  if (commit === RELEASE_0_4) return;

  test("its topic policy is enforced", async () => {
    await using stack = new AsyncDisposableStack();
    let broker = await startOdradek({ program: released });
    stack.defer(() => broker.dispose());
    const file = join(place.path, "policy.yaml");
    const spec = { topics: "^.*$", partitions: { max: 2 } };
    await Bun.write(
      file,
      JSON.stringify({ apiVersion: "odradek/v1", kind: "TopicPolicy", metadata: { name: "small" }, spec }),
    );
    await releasedCommand("apply", ...at(broker), "-f", file);
    expect(await broker.stop()).toBe(0);
    broker = await broker.replacedBy(odradekProgram);
    const { stdout, stderr } = await runCommand("topics", [
      ...at(broker),
      ..."--create --topic wide --partitions 3".split(" "),
    ]);
    expect(stdout + stderr).toContain("Topic policy small requires partitions to be at most 2, not 3.");
  });

  test("a message that waits in its retry topic gets the remaining attempts, and no more", async () => {
    await using stack = new AsyncDisposableStack();
    const settings = { "offsets.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0" };
    let broker = await startOdradek({ settings, program: released });
    stack.defer(() => broker.dispose());
    await command("topics", ...at(broker), "--create", "--topic", "orders");
    const previous = await import(join(released, "../lib/client.ts"));
    const options = { brokers: [broker.bootstrap], logLevel: logLevel.NOTHING };
    const retryTopics = { delays: [100, 100], deadLetterTopic: "dead" };
    const attempts = [];
    async function consume(kafka, afterAttempt) {
      const consumer = stack.adopt(kafka.consumer({ groupId: "billing" }), (each) => each.disconnect());
      await consumer.connect();
      await consumer.subscribe({ topics: ["orders"], fromBeginning: true });
      const eachMessage = async ({ topic, message }) => {
        attempts.push(`${message.value} ${topic}@${message.offset}`);
        afterAttempt(String(message.value), consumer);
      };
      await consumer.run({ retryTopics, eachMessage });
      return consumer;
    }
    const producer = new previous.Kafka(options).producer();
    await producer.connect();
    await producer.send({ topic: "orders", messages: [{ value: "fine" }, { value: "poison" }] });
    await producer.disconnect();
    const old = await consume(new previous.Kafka(options), (value, consumer) => {
      if (value === "fine") return;
      consumer.pause([{ topic: "orders" }]); // also pauses its retries
      throw new Error("no stock");
    });
    const committed = () =>
      withAdmin(clientOf(broker), (admin) => admin.fetchOffsets({ groupId: "billing", topics: ["orders"] }));
    await until(async () => (await committed())[0].partitions[0].offset === "2");
    await old.disconnect();
    expect(attempts.splice(0)).toEqual(["fine orders@0", "poison orders@1"]);

    expect(await broker.stop()).toBe(0);
    broker = await broker.replacedBy(odradekProgram);
    const current = await consume(new Kafka(options), (value) => {
      if (value === "poison") throw new Error("no stock");
    });
    const reader = stack.adopt(await connect(broker.bootstrap), (each) => each.close());
    await until(async () => (await valuesOf(reader, "dead")).length > 0);
    await current.disconnect();
    expect(attempts).toEqual(["poison orders@1", "poison orders@1"]);
    expect(await valuesOf(reader, "dead")).toEqual(["poison"]);
  });
}
