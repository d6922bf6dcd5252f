/** The console's parts that the everyday jobs of console.test.ts do not reach. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { Kafka, logLevel } from "../../../src/lib/client.ts";
import { Streams, StreamsBuilder } from "../../../src/streams/index.ts";
import { startOdradek } from "../../harness/brokers.ts";
import {
  button,
  chromiumPath,
  closeBrowser,
  counts,
  dialog,
  field,
  link,
  region,
  rows,
  sees,
  signInWithPassword,
  submit,
  withPage,
} from "../../harness/browser.ts";
import { startCluster } from "../../harness/cluster.ts";
import { basic, httpClient } from "../../harness/http.ts";
import { available, temporary } from "../../harness/place.ts";
import { freePorts, reservePort } from "../../harness/ports.ts";
import { saslSettings, secrets } from "../../harness/sasl-settings.ts";
import { until } from "../../harness/wait.ts";
import { startMockWorker } from "../../integration/http/connect-worker.ts";
import { chooseTarget, exported, numbered } from "./jobs.ts";
import { Site } from "./site.ts";

const inBrowser = describe.skipIf(!available("Chromium", chromiumPath !== null));
const folder = temporary("console-parts");
afterAll(async () => {
  await closeBrowser();
  folder.remove();
});

const settingsOf = (httpPort) => ({
  "odradek.http.listener": `localhost:${httpPort}`,
  "odradek.flush.before.ack": "false",
  "offsets.topic.num.partitions": "3",
  "share.coordinator.state.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
});

const stat = (page, text) => sees(page.locator(".stats"), new RegExp(`^${text}$`));
const messagesOf = (values, more = {}) => values.map((value) => ({ value, ...more }));

async function csvOf(page) {
  await button(page, "Export").click();
  await field(page, "Format").selectOption("csv");
  const [download] = await Promise.all([page.waitForEvent("download"), submit(page, "Download")]);
  return readFileSync(await download.path(), "utf8");
}

inBrowser("with sign-in", () => {
  let [broker, site] = [null, null];
  const as = (username) => ({ user: { username, password: secrets[username] } });
  const call = (route, body) => httpClient(site.url)(route, body, basic("admin", secrets.admin));
  const odradek = async (word, ...args) => {
    const connection = ["--bootstrap-server", broker.bootstrap, "--command-config", "admin"];
    const { exitCode, stdout, stderr } = await runCommand(word, [...args, ...connection], { cwd: folder.path });
    expect(exitCode, stderr).toBe(0);
    return stdout;
  };
  beforeAll(async () => {
    const port = await reservePort();
    const security = {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:admin;User:ANONYMOUS",
      "odradek.audit.enable": "true",
    };
    broker = await startOdradek({ settings: { ...saslSettings, ...security, ...settingsOf(port) } });
    site = new Site(port, broker.bootstrap, { sasl: { mechanism: "plain", ...as("admin").user } });
    const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="${secrets.admin}";`;
    const properties = `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${login}`;
    writeFileSync(join(folder.path, "admin"), properties);
  });
  afterAll(async () => {
    await site.admin.disconnect();
    await broker.dispose();
  });

  test("a role is the preset of odradek users, and its user meets no denial on any page that it is offered", async () => {
    for (const topic of ["shop.orders", "bank.loans"]) {
      await site.createTopic(topic, 1, [{ value: `in ${topic}` }]);
      await site.admin.setOffsets({ groupId: `${topic}.g`, topic, partitions: [{ partition: 0, offset: "0" }] });
    }
    const grant = async (page) => {
      await button(page, "Grant role").click();
      await field(page, "Role").selectOption("consumer");
      await field(page, "Only names that begin with").fill("shop.");
      await sees(dialog(page), "dlq.shop.");
      await field(page, "Principal").fill("User:alice, User:bob");
      await button(dialog(page), "Grant").click();
      await sees(dialog(page), "names several principals");
      await field(page, "Principal").fill("User:alice");
      await submit(page, "Grant");
    };
    await withPage(`${site.url}/acls`, grant, as("admin"));
    await odradek("users", "add", "twin", "--preset", "consumer", "--prefix", "shop.");
    const aclsOf = async (user) =>
      (await call(`GET /acls?search=User:${user}`)).body.items.map((each) => ({ ...each, principal: "" }));
    expect(await aclsOf("alice")).toEqual(await aclsOf("twin"));

    await withPage(`${site.url}/topics`, async (page) => {
      const denied = [];
      await field(page, "Name").fill("alice");
      await field(page, "Password").fill("wrong");
      await button(page, "Sign in").click();
      await page.getByRole("alert").waitFor();
      await signInWithPassword(page, as("alice").user);
      page.on("response", (response) => response.status() === 403 && denied.push(response.url()));
      await counts(rows(page), 1);
      await link(page, "shop.orders").click();
      await rows(page, "in shop.orders").waitFor();
      for (const name of ["Produce", "Import", "Purge", "Delete"]) await counts(button(page, name), 0);
      const sections = await page.locator("nav.sections a").evaluateAll((all) => all.map(({ href }) => href));
      const tabs = ["partitions", "consumers", "schemas", "settings"].map((tab) => `/topics/shop.orders?tab=${tab}`);
      for (const url of [...sections, ...tabs, "/groups/shop.orders.g", "/brokers/1"]) {
        await page.goto(url, { waitUntil: "networkidle" });
        expect(await page.locator("main").innerText()).not.toContain("bank.");
      }
      expect(denied).toEqual([]);
      await button(page, "Sign out").click();
      await submit(page, "Sign out");
      await until(async () => (await page.request.get("/api/v1/topics")).status() === 401);
    });
    // The events of one node are in order, so this one comes after any of alice's.
    await call("POST /topics", { name: "marker" });
    const events = async () =>
      (await call("GET /topics/__odradek_audit/records?from=earliest&limit=500")).body.records.map(
        ({ value }) => value,
      );
    const all = await until(events, { holds: (values) => values.some((each) => each.includes('"marker"')) });
    expect(all.filter((each) => each.includes('"denial"'))).toEqual([]);
  });

  test("a masked view hides a field in the list, the record, a search and both exports", async () => {
    await site.createTopic("cards", 1, [{ value: '{"id":1,"number":"7319052864201111"}' }]);
    const spec = {
      topics: "cards",
      viewers: ["User:bob"],
      show: ["value.id"],
      fields: [{ path: "value.number", keepLast: 4 }],
    };
    const rule = { apiVersion: "odradek/v1", kind: "MaskingRule", metadata: { name: "cards" }, spec };
    writeFileSync(join(folder.path, "masks.yaml"), JSON.stringify(rule));
    await odradek("apply", "-f", "masks.yaml");
    await odradek("acls", "--add", "--allow-principal", "User:bob", "--operation", "Describe", "--topic", "cards");
    const masked = '{"id":1,"number":"****1111"}';
    const view = async (page) => {
      await sees(page, "Masked view.");
      await rows(page, masked).click();
      await sees(region(page, "Value"), "****1111");
      expect(await page.content()).not.toContain("73190528");
      await page.keyboard.press("Escape");
      expect(await exported(page)).toEqual([masked]);
      expect(await csvOf(page)).toContain(masked.replaceAll('"', '""'));
      await field(page, "Find").fill("73190528");
      await button(page, "Search").click();
      await sees(page, "0 records, newest first · searched 1 record");
    };
    await withPage(`${site.url}/topics/cards`, view, as("bob"));
    const check = (page) => sees(region(page, "Check access"), `value: ${masked}`);
    await withPage(`${site.url}/topics/cards?tab=access&user=bob`, check, as("admin"));
  });
});

inBrowser("on one node", () => {
  let [cluster, site, worker] = [null, null, null];
  const open = (path, use) => withPage(site.url + path, use);
  beforeAll(async () => {
    const port = await reservePort();
    worker = startMockWorker();
    cluster = await startCluster({ nodes: 1, settings: { ...settingsOf(port), "odradek.connect.urls": worker.url } });
    site = new Site(port, cluster.bootstrap);
  });
  afterAll(async () => {
    await site.admin.disconnect();
    await cluster.dispose();
    await worker.stop();
  });

  test("a consumer that started at the end has no lag, although it has an offset in only one partition", async () => {
    await site.createTopic(
      "followed",
      3,
      [0, 1, 2].flatMap((partition) => messagesOf(numbered(50), { partition })),
    );
    await site.admin.setOffsets({
      groupId: "follower",
      topic: "followed",
      partitions: [{ partition: 0, offset: "50" }],
    });
    await open("/groups/follower", async (page) => {
      await sees(page, "No offset in 2 partitions.");
      await stat(page, "Lag in records0");
      await site.send("followed", messagesOf(numbered(5), { partition: 0 }));
      await site.admin.deleteTopicRecords({ topic: "followed", partitions: [{ partition: 0, offset: "53" }] });
      await sees(page, "The records before offset 53 are deleted.");
    });
  });

  test("a share group shows its worker and its unfinished jobs, and is reset and deleted", async () => {
    await site.createTopic("jobs", 1);
    const kafka = new Kafka({ brokers: [cluster.bootstrap], clientId: "thumbnailer", logLevel: logLevel.NOTHING });
    await using queue = kafka.shareConsumer({ groupId: "workers" });
    await queue.subscribe({ topics: ["jobs"] });
    await queue.run({ eachMessage() {} });
    await site.send("jobs", messagesOf(numbered(5)));
    await open("/groups", async (page) => {
      await rows(page, /^workers.*share/)
        .getByText("share")
        .click();
      await rows(region(page, "Members"), /^thumbnailer.*jobs \(0\)/).waitFor();
      await rows(region(page, "Offsets"), /^jobs-0thumbnailer\d50/).waitFor();
      await queue.disconnect();
      await site.send("jobs", messagesOf(numbered(3)));
      await stat(page, "Lag in records3");
      await sees(page, "No active members");
      await button(page, "Reset offsets").click();
      await field(page, "Move to").selectOption("earliest");
      await button(page, "Preview").click();
      await sees(page, "8 records to deliver, also if finished before");
      await submit(page, "Apply reset");
      await stat(page, "Lag in records8");
      await button(page, "Delete").click();
      await submit(page, "Delete group");
      await rows(page, "follower").waitFor();
      await counts(rows(page, "workers"), 0);
    });
  });

  test("a streams group shows its member's tasks and its lag, and is reset", async () => {
    await site.createTopic("lines", 2, messagesOf(numbered(4), { partition: 1 }));
    await site.createTopic("copies", 1);
    const builder = new StreamsBuilder();
    builder.stream("lines").to("copies");
    const config = { "bootstrap.servers": cluster.bootstrap, "state.dir": folder.path, "commit.interval.ms": 100 };
    const logger = { info() {}, warn() {} };
    const app = new Streams(builder.build(), { "application.id": "copier", ...config }, { logger });
    await app.start();
    await open("/groups", async (page) => {
      await rows(page, /^copier.*streams/)
        .getByText("streams")
        .click();
      await rows(region(page, "Members"), "lines (0, 1)").waitFor();
      await sees(region(page, "Subtopology 0"), /^0_1: lag 0$/);
      await app.close();
      await sees(page, "No active members");
      await button(page, "Reset offsets").click();
      await field(page, "Move to").selectOption("earliest");
      await button(page, "Preview").click();
      await submit(page, "Apply reset");
      await stat(page, "Lag in records4");
    }).finally(() => app.close());
  });

  const message = (fields) => `syntax = "proto3";\nmessage Order {\n  ${fields}\n}`;
  const object = (type) => JSON.stringify({ type: "object", properties: { id: { type } }, required: ["id"] });
  test.each([
    ["PROTOBUF", message("int32 id = 1;"), message("string id = 1;"), "00" + "0807"],
    ["JSON", object("integer"), object("string"), Buffer.from('{"id":7}').toString("hex")],
  ])("a %s subject is registered and checked, and encodes and decodes records", async (type, schema, other, hex) => {
    const topic = type.toLowerCase();
    await site.createTopic(topic, 1);
    await open("/registry", async (page) => {
      await button(page, "Register schema").click();
      await field(page, "Subject").fill(`${topic}-value`);
      await field(page, "Format").selectOption(type);
      await field(dialog(page), "Schema").fill(schema);
      await submit(page, "Register");
      await sees(region(page, "Version 1"), type === "JSON" ? '"integer"' : "int32 id = 1;");
      await link(page, "Check").click();
      await field(page, "New schema").fill(other);
      await button(page, "Check").click();
      await sees(page, "Not compatible.");

      await page.goto(`/topics/${topic}`);
      await button(page, "Produce").click();
      const value = page.getByRole("textbox", { name: "Value", exact: true });
      await value.fill('{"id":"x"}');
      await button(dialog(page), "Produce").click();
      await sees(dialog(page), "does not match schema id");
      await value.fill('{"id":7}');
      await submit(page, "Produce");
      await rows(page, `${topic} {"id":7}`).waitFor();
      expect(await csvOf(page)).toContain(',"{""id"":7}",false');
      await link(page.locator("nav.sections"), "Topics").click();
      await link(page, topic).waitFor();
      await counts(link(page, "_schemas"), 0);
      await field(page, "Internal topics").check();
      await link(page, "_schemas").waitFor();
    });
    expect((await site.read(topic))[0].value.subarray(5).toString("hex")).toBe(hex);
  });

  test("a guess is marked in the list, and CSV has the bytes", async () => {
    await site.createTopic("binary", 1, [{ value: Buffer.from("40091eb851eb851f", "hex") }]);
    await open("/topics/binary", async (page) => {
      await rows(page, "double? 3.14").waitFor();
      expect(await csvOf(page)).toContain('"base64:QAkeuFHrhR8=",false');
    });
  });

  test("after the last page of a long list, earlier records and a new search begin at their first", async () => {
    await site.createTopic("long", 1, messagesOf(numbered(3_000)));
    await open("/topics/long?limit=1000", async (page) => {
      for (const action of ["Earlier records", "Search"]) {
        await sees(page, "1–200 of 1,000");
        for (let n = 0; n < 4; n++) await button(page, "Next").click();
        await sees(page, "801–1,000 of 1,000");
        await button(page, action).click();
        await rows(page)
          .first()
          .getByText(action === "Search" ? "v2999" : "v1999")
          .waitFor();
      }
    });
  });

  test("nothing is sent to a compacted topic if one record has no key", async () => {
    await site.createTopic(
      "mixed",
      1,
      numbered(60).map((value, n) => ({ value, key: n === 30 ? null : value })),
    );
    await httpClient(site.url)("POST /topics", {
      name: "table",
      partitions: 1,
      settings: { "cleanup.policy": "compact" },
    });
    await open("/topics/mixed", async (page) => {
      await chooseTarget(page, "table");
      await button(dialog(page), "Send").click();
      await sees(dialog(page), "Record 31 has no key, which the compacted topic table requires. 0 of 60");
    });
    expect(await site.ends("table")).toEqual([0]);
  });

  test("a connector's form does not undo a change that was made while it was open", async () => {
    const config = { "connector.class": "example.FileSink", name: "edited", file: "a" };
    worker.add("edited", config);
    await open("/connectors/edited", async (page) => {
      const edit = async (file) => {
        await button(page, "Edit").click();
        await field(dialog(page), "file").fill(file);
      };
      await edit("b");
      worker.add("edited", { ...config, append: "false" });
      await button(dialog(page), "Save").click();
      await sees(dialog(page), "The connector was changed elsewhere, in append.");
      await submit(page, "Cancel");
      await rows(region(page, "Settings"), "append").waitFor();
      await edit("a");
      await submit(page, "Save");
      await sees(page, "Nothing was changed");
      await edit("b");
      await submit(page, "Save");
    });
    expect(worker.connectors.get("edited").info.config).toEqual({ ...config, append: "false", file: "b" });
  });

  test("a mirror says when it has no topic, and when it still copies one that no longer matches", async () => {
    await using source = await startCluster({ nodes: 1 });
    const origin = new Site(0, source.bootstrap);
    for (const topic of ["far.a", "far.b"]) await origin.createTopic(topic, 1, [{ value: "v" }]);
    await origin.admin.disconnect();
    const body = { name: "dr", topics: "far", sourceConfig: `bootstrap.servers=${source.bootstrap}` };
    expect((await httpClient(site.url)("POST /mirrors", body)).status).toBe(201);
    await open("/", async (page) => {
      await sees(region(page, "Findings"), "Correct it under Edit.");
      await link(page, "The mirror's page").first().click();
      await sees(page.locator("main > header"), "no topics");
      await stat(page, "Lag–");
      await button(page, "Edit").click();
      await submit(page, "Save");
      await sees(page, "Nothing was changed");
      for (const pattern of ["far.*", "far.a"]) {
        await button(page, "Edit").click();
        await field(page, "Topics, as a regular expression").fill(pattern);
        await submit(page, "Save");
        await rows(page, /^far.bcopying/).waitFor();
      }
      await sees(page.locator(".toasts"), "still copied: far.b. Stop that with “Pause” in their rows");
      await button(rows(page, "far.b"), "Pause").click();
      await submit(page, "Pause");
      await counts(page.locator("main").getByText("still copied"), 0);
    });
  });

  test("a live tail resumes after its node was down, although Produce failed meanwhile", async () => {
    await site.createTopic("tailed", 1, [{ value: "before" }]);
    await open("/topics/tailed?live=true", async (page) => {
      await sees(page, "Following the topic");
      await button(page, "Produce").click();
      await page.getByRole("textbox", { name: "Value", exact: true }).fill("lost");
      await cluster.node(1).kill();
      await button(dialog(page), "Produce").click();
      await sees(dialog(page), "does not respond");
      await submit(page, "Cancel");
      await cluster.node(1).start();
      await sees(page, "Following the topic");
      await site.send("tailed", [{ value: "after" }]);
      await rows(page, "after").waitFor();
    });
  });
});

inBrowser("on the brokers 2, 3 and 4", () => {
  let [cluster, site] = [null, null];
  const create = (topic, ...lists) => {
    const replicaAssignment = lists.map((replicas, partition) => ({ partition, replicas }));
    return site.admin.createTopics({ topics: [{ topic, replicaAssignment }], waitForLeaders: false });
  };
  beforeAll(async () => {
    const ports = await freePorts(3);
    const settings = { "offsets.topic.replication.factor": "2" };
    cluster = await startCluster({
      nodes: { controllers: 1, brokers: 3 },
      settings,
      own: [{}, ...ports.map(settingsOf)],
    });
    site = new Site(ports[0], cluster.node(2).bootstrap);
  });
  afterAll(async () => {
    await site.admin.disconnect();
    await cluster.dispose();
  });

  test("the nodes' own connections are hidden, a drained broker says so, and its removal has one message", async () => {
    await create("spread", [4, 3], [2, 4]);
    await withPage(`${site.url}/clients`, async (page) => {
      await rows(page, "kafkajs").first().waitFor();
      expect(await rows(page).filter({ hasNotText: "kafkajs" }).allTextContents()).toEqual([]);
      await field(page, "The nodes' own").check();
      await rows(page, /^broker-\d/)
        .first()
        .waitFor();
      await page.goto("/balance");
      await button(page, "Drain (broker 4)").click();
      await submit(page, "Drain");
      await sees(page, /Draining.*: done\./);
      await page.goto("/brokers");
      await rows(page, /^4.*drained/).waitFor();
      await cluster.node(4).stop();
      await page.goto("/balance");
      await rows(region(page, "Brokers"), /^4.*down/).waitFor();
      await Bun.sleep(3_000); // a node that has fetched metadata this recently counts as running
      await button(page, "Remove (broker 4)").click();
      await submit(page, "Remove");
      await sees(page.locator(".toasts"), /^Removed node 4\.$/);
    });
  });

  test("an offline partition is unknown on every page, and in no total", async () => {
    await create("half", [2], [3]);
    await site.send(
      "half",
      [0, 1].flatMap((partition) => messagesOf(numbered(10), { partition })),
    );
    const partitions = [0, 1].map((partition) => ({ partition, offset: "4" }));
    await site.admin.setOffsets({ groupId: "halved", topic: "half", partitions });
    await cluster.node(3).stop();
    await withPage(site.url, async (page) => {
      await sees(page, "Unavailable.");
      await page.goto("/topics");
      await rows(page, /^half 1 offline partition21––/).waitFor();
      await page.goto("/topics/half?tab=partitions");
      await sees(page, "an unknown number of records");
      await rows(page, /^1.*offline/).waitFor();
      await page.goto("/groups/halved");
      await stat(page, "Lag in records≥ 6");
      await sees(page, "The end of half-1 is not known.");
      await rows(region(page, "Offsets"), /^half-1–4––/).waitFor();
      await cluster.node(3).start();
      await stat(page, "Lag in records12");
    });
  });
});
