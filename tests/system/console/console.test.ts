/** The console in headless Chromium. The tests are one file, so that they share one browser. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { type Broker, startOdradek } from "../../harness/brokers.ts";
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
  submit,
  withPage,
} from "../../harness/browser.ts";
import { type Cluster, startCluster } from "../../harness/cluster.ts";
import { NGINX, startNginx } from "../../harness/nginx.ts";
import { available } from "../../harness/place.ts";
import { freePorts, reservePort } from "../../harness/ports.ts";
import { saslSettings, secrets } from "../../harness/sasl-settings.ts";
import { until } from "../../harness/wait.ts";
import { startMockWorker } from "../../integration/http/connect-worker.ts";
import { dailyFlows } from "./daily.ts";
import { editingFlows } from "./editing.ts";
import { failureFlows } from "./failures.ts";
import { flows } from "./flows.ts";
import { accountJobs, jobs } from "./jobs.ts";
import { registryFlows } from "./registry.ts";
import { schemaRecordFlows } from "./schema-records.ts";
import { searchFlows } from "./search.ts";
import { Site } from "./site.ts";
import { ssoFlows } from "./sso.ts";
import { tieredFlows } from "./tiered.ts";
import { topologyFlows } from "./topology.ts";

const inBrowser = describe.skipIf(!available("Chromium", chromiumPath !== null));
const hasNginx = available("nginx", existsSync(NGINX));
afterAll(closeBrowser);

const settingsOf = (httpPort: number) => ({
  "odradek.http.listener": `localhost:${httpPort}`,
  "odradek.flush.before.ack": "false",
  "offsets.topic.num.partitions": "3",
  "transaction.state.log.num.partitions": "3",
  "auto.create.topics.enable": "false",
});

inBrowser("one node", () => {
  let broker: Broker;
  let site: Site;
  let worker: ReturnType<typeof startMockWorker>;
  beforeAll(async () => {
    const port = await reservePort();
    worker = startMockWorker();
    broker = await startOdradek({ settings: { ...settingsOf(port), "odradek.connect.urls": worker.url } });
    site = new Site(port, broker.bootstrap);
  });
  afterAll(async () => {
    await site.admin.disconnect();
    await broker.dispose();
    await worker.stop();
  });

  flows(() => site, 1);
  searchFlows(
    () => site,
    () => broker.bootstrap,
  );

  test.skipIf(!hasNginx)("behind a proxy that removes a sub-path, groups sort by their lag", async () => {
    await site.createTopic(
      "sorted",
      1,
      Array.from({ length: 30 }, () => ({ value: "v" })),
    );
    for (const [groupId, offset] of [
      ["sorted-a", "25"],
      ["sorted-b", "0"],
      ["sorted-c", "21"],
    ] as const)
      await site.admin.setOffsets({ groupId, topic: "sorted", partitions: [{ partition: 0, offset }] });
    await using nginx = await startNginx(`${site.url.replace("localhost", "127.0.0.1")}/`, {
      location: "/tools/kafka/",
    });
    await withPage(`${nginx.url}/tools/kafka/topics/sorted`, async (page) => {
      await counts(rows(page), 30);
      await link(page, "Groups").click();
      await page.getByRole("searchbox").fill("sorted-");
      await counts(rows(page), 3);
      await button(page, "Lag").click();
      await rows(page).first().getByText("sorted-b").waitFor();
      expect(await rows(page).locator("td:first-child").allTextContents()).toEqual([
        "sorted-b",
        "sorted-c",
        "sorted-a",
      ]);
      expect(new URL(page.url()).pathname).toBe("/tools/kafka/groups");
    });
  });

  test("a connector is created, paused, and restarted after it has failed", () =>
    withPage(`${site.url}/connectors`, async (page) => {
      await button(page, "Create connector").click();
      await field(page, "Name").fill("a/b");
      await field(page, "Settings, as in a properties file").fill("connector.class=Pasted\ntopics=orders");
      await submit(page, "Create");
      await rows(page, "running").waitFor();
      expect(worker.connectors.get("a/b").info.config).toEqual({ "connector.class": "Pasted", topics: "orders" });
      await button(rows(page, "running"), "Pause").click();
      await submit(page, "Pause");
      await button(rows(page, "paused"), "Resume").waitFor();
      worker.setTask("a/b", { state: "FAILED", trace: "<b>Disk full</b>\n  at put" });
      await link(rows(page, "<b>Disk full</b>"), "a/b").click();
      await sees(page, "at put");
      await button(page, "Restart").click();
      await submit(page, "Restart");
      await rows(page, "running").waitFor();
      const table = {
        table: "public.t",
        topic: "t",
        state: "incomplete",
        reason: "<b>truncated</b>",
        remedy: "Read it",
      };
      worker.setTask("a/b", { state: "RUNNING", tables: [table] });
      expect(await rows(page, "public.t").textContent()).toContain("<b>truncated</b>Read it");
    }));

  test("a sink's page says when each copy was last found equal", async () => {
    const comparisons = [
      { table: "checked", result: "differs", compared_at: Date.UTC(2026, 0, 3), equal_at: Date.UTC(2026, 0, 2) },
      { table: "fresh", result: "never", compared_at: null, equal_at: null },
    ];
    worker.add("copy", {});
    worker.setTask("copy", { state: "RUNNING", comparisons });
    await withPage(`${site.url}/connectors/copy`, async (page) => {
      expect(await rows(page, "checked").textContent()).toContain("2026-01-02 05:30:00");
      expect(await rows(page, "fresh").textContent()).toContain("Never compared");
    }).finally(() => worker.connectors.delete("copy"));
  });

  test("a topic's page has its Iceberg table", async () => {
    await site.createTopic("laked", 1, []);
    worker.add("lake", {});
    worker.setTask("lake", { state: "RUNNING", metrics: { "iceberg-commit-ms laked db.laked": Date.UTC(2026, 0, 2) } });
    await withPage(`${site.url}/topics/laked`, async (page) => {
      expect(await rows(page, "db.laked").textContent()).toContain("2026-01-02 05:30:00");
    }).finally(() => worker.connectors.delete("lake"));
  });

  test("markup in keys, values, headers and group ids stays text, and the page cannot create markup", async () => {
    const markup = `<img src=x onerror="document.title='ran'"></pre><b>/?#%`;
    await site.createTopic("markup", 1, [
      { key: markup, value: JSON.stringify({ [markup]: markup }), headers: { [markup]: markup } },
    ]);
    const { consumer } = await site.consume(markup, "markup", 1);
    await withPage(`${site.url}/topics/markup`, async (page) => {
      const hasNoMarkup = () => counts(page.locator("main img, main b:not(.legend b), dialog img, dialog b"), 0);
      await rows(page, markup).click();
      expect(await region(page, "Key").locator("pre").textContent()).toBe(markup);
      expect(await region(page, "Headers").locator("td").allTextContents()).toEqual([markup, markup]);
      await hasNoMarkup();
      await page.keyboard.press("Escape");
      await link(page, "Groups").click();
      await link(page, markup).click();
      await page.reload();
      await button(page, "Delete").click();
      await sees(dialog(page), markup);
      expect(await page.locator("h1").textContent()).toBe(markup);
      await hasNoMarkup();
    }).finally(() => consumer.disconnect());
    const html = await fetch(`${site.url}/topics/markup`, { headers: { accept: "text/html" } });
    const policy = html.headers.get("content-security-policy");
    expect(policy).toMatch(/^default-src 'none'; script-src 'self';.*require-trusted-types-for 'script'/);
  });

  test("the partitions of a wide topic are paged, and the group .. can be opened", async () => {
    await site.createTopic("wide", 60, [{ value: "x" }]);
    const { consumer } = await site.consume("..", "wide", 1);
    await consumer.commitOffsets([{ topic: "wide", partition: 0, offset: "0" }]);
    await consumer.disconnect();
    await withPage(`${site.url}/topics/wide?tab=partitions`, async (page) => {
      await counts(rows(page), 50);
      await button(page, "Next").click();
      await counts(rows(page), 10);
      await page.goto("/groups");
      await link(page, "..").click();
      await rows(region(page, "Offsets"), "wide-0").waitFor();
    });
  });

  test("a megabyte record is cut in the list, and shown whole on request", async () => {
    await site.createTopic("large", 1, [{ value: `${"€ ".repeat(250_000)}end` }]);
    await withPage(`${site.url}/topics/large`, async (page) => {
      expect((await rows(page, "€ €").textContent())?.length).toBeLessThan(400);
      await link(page, "0").click();
      const value = region(page, "Value").locator("pre");
      expect((await value.textContent())?.length).toBe(32 << 10);
      await button(page, "Show all 977 KiB").click();
      await value.filter({ hasText: /end$/ }).waitFor();
    });
  });

  test("a topic is reached and a record opened by keyboard, and the theme is remembered", async () => {
    await site.createTopic("typed", 1, [{ value: "by keyboard" }]);
    await withPage(site.url, async (page) => {
      await page.keyboard.type("ga");
      await sees(page, "Authorization is off");
      await page.keyboard.press("Control+k");
      await field(page, "Name").fill("type");
      await page.getByRole("option", { name: "typed", selected: true }).waitFor();
      await page.keyboard.press("Enter");
      await rows(page, "by keyboard").waitFor();
      await page.keyboard.press("j");
      await page.keyboard.press("Enter");
      await sees(region(page, "Value"), "by keyboard");
      await page.keyboard.press("Escape");
      await button(page, "Switch theme").click();
      await page.reload();
      await page.locator("html[data-theme=dark]").waitFor();
    });
  });

  test("no page is wider than a phone", () =>
    withPage(
      site.url,
      async (page) => {
        for (const path of [
          "/",
          "/topics",
          "/topics/browsed",
          "/topics/browsed?tab=settings",
          "/groups",
          "/groups/waiting",
          "/transactions",
        ]) {
          await page.goto(path);
          await rows(page).first().waitFor();
          expect([path, await page.evaluate(() => document.documentElement.scrollWidth)]).toEqual([path, 375]);
        }
      },
      { viewport: { width: 375, height: 700 } },
    ));

  test("the dialog that deletes __consumer_offsets says what is lost", async () => {
    await site.admin.fetchOffsets({ groupId: "any" }); // creates the topic
    await withPage(`${site.url}/topics/__consumer_offsets`, async (page) => {
      await button(page, "Delete").click();
      await sees(page, "all committed offsets are lost");
    });
  });

  registryFlows(() => site);
  topologyFlows(
    () => site,
    () => broker.bootstrap,
  );
  schemaRecordFlows(() => site);
  editingFlows(
    () => site,
    () => worker,
  );

  jobs(
    () => site,
    () => worker,
  );

  test("an overview that cannot be refreshed no longer says Healthy", () =>
    withPage(site.url, async (page) => {
      await sees(page, "Healthy.");
      await page.route("**/api/v1/cluster", (route) => route.abort());
      await sees(page, "may be out of date");
      expect(await page.getByText("Healthy.").count()).toBe(0);
    }));

  test("a page says that its node has stopped, and keeps what it had", () =>
    withPage(`${site.url}/topics`, async (page) => {
      await link(page, "typed").waitFor();
      await broker.kill();
      await sees(page, /does not respond. What is shown may be out of date/);
      expect(await link(page, "typed").isVisible()).toBe(true);
      const table = page.locator(".card > *", { has: page.getByText("replicas in sync") });
      expect(await table.evaluate((element) => getComputedStyle(element).filter)).toBe("grayscale(1)");
    }));
});

inBrowser("three nodes", () => {
  let cluster: Cluster;
  let site: Site;
  beforeAll(async () => {
    const ports = await freePorts(3);
    const settings = { "default.replication.factor": "3" };
    cluster = await startCluster({ kind: "odradek", nodes: 3, settings, own: ports.map(settingsOf) });
    site = new Site(ports[0] as number, cluster.bootstrap);
  });
  afterAll(async () => {
    await site.admin.disconnect();
    await cluster.dispose();
  });

  flows(() => site, 3);

  test("the balance page runs a plan, changes a replication factor, and shows why a drain is refused", async () => {
    const replicaAssignment = [0, 1, 2].map((partition) => ({ partition, replicas: [1] }));
    await site.admin.createTopics({ topics: [{ topic: "skewed", replicaAssignment }], waitForLeaders: false });
    await until(async () => (await fetch(`${site.url}/api/v1/topics/skewed`)).ok, 50);
    await withPage(`${site.url}/balance`, async (page) => {
      await rows(region(page, "Plan"), "skewed").first().waitFor();
      await button(page, "Safe to stop? (broker 1)").click();
      await sees(dialog(page), "Broker 1 is not safe to stop.");
      await page.keyboard.press("Escape");
      await button(page, "Run plan").click();
      await submit(page, "Balance");
      await sees(page, "Balancing the cluster: done.");
      await counts(rows(region(page, "Plan"), "skewed"), 0);
      await button(page, "Change a replication factor").click();
      await field(page, "Topic").fill("skewed");
      await field(page, "Replication factor").fill("3");
      await submit(page, "Change");
      await sees(page, /skewed.*: done\./);
      await button(page, "Drain (broker 3)").click();
      await button(dialog(page), "Drain").click();
      await sees(dialog(page), "3 replicas, but only 2 of the brokers can hold one. First add a broker.");
    });
  });

  test("the overview names the replica that a stopped node leaves out of the ISR", async () => {
    await cluster.node(3).stop();
    await withPage(site.url, async (page) => {
      await sees(page, "Degraded.");
      await rows(region(page, "Brokers"), /^3.*down since \d\d:\d\d/).waitFor();
      await sees(region(page, "Findings"), /Node 3 has been down since \d\d:\d\d\. Clients are not affected\./);
      await rows(region(page, "Metadata quorum"), /^3.*down since \d\d:\d\d/).waitFor();
      await rows(region(page, "Nodes"), /^1.*up.*\d+\.\d+\.\d+.*stop the metadata quorum/).waitFor();
      await region(page, "Unhealthy partitions").getByText(/^Show/).click();
      await sees(region(page, "Unhealthy partitions"), "Replica 3:");
    });
  });
});

inBrowser("with ACLs", () => {
  let broker: Broker;
  let site: Site;
  beforeAll(async () => {
    const port = await reservePort();
    const authorization = {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:admin;User:ANONYMOUS",
    };
    broker = await startOdradek({ settings: { ...saslSettings, ...authorization, ...settingsOf(port) } });
    site = new Site(port, broker.bootstrap, {
      sasl: { mechanism: "plain", username: "admin", password: secrets.admin },
    });
  });
  afterAll(async () => {
    await site.admin.disconnect();
    await broker.dispose();
  });
  const as = (username: "admin" | "alice") => ({ user: { username, password: secrets[username] } });

  test("a user sees and does only what the ACLs allow", async () => {
    for (const topic of ["shared", "private"]) await site.createTopic(topic, 1, [{ value: `in ${topic}` }]);
    await withPage(
      `${site.url}/acls`,
      async (page) => {
        for (const name of ["shared", "private"]) {
          await button(page, "Create ACL").click();
          await field(page, "Principal").fill("User:alice");
          await field(page, "Resource name").fill(name);
          await submit(page, "Create");
        }
        await button(rows(page, "private"), "Delete").click();
        await submit(page, "Delete ACL");
        await counts(rows(page), 1);
      },
      as("admin"),
    );
    await withPage(
      `${site.url}/topics`,
      async (page) => {
        await sees(page, "User:alice");
        await counts(rows(page), 1);
        await link(page, "shared").click();
        await rows(page, "in shared").waitFor();
        await button(page, "Live tail").click();
        await sees(page, "Following the topic");
        await site.send("shared", [{ value: "tailed" }]);
        await rows(page, "tailed").waitFor();
        for (const name of ["Produce", "Import", "Purge", "Delete"]) await counts(button(page, name), 0);
        await page.goto("/topics/private");
        await sees(page, "TOPIC_AUTHORIZATION_FAILED");
        await sees(page, "User:alice");
        await counts(link(page, "ACLs"), 0);
        await page.goto("/acls");
        await sees(page, "CLUSTER_AUTHORIZATION_FAILED");
        await link(page, "Overview").click();
        await counts(rows(region(page, "Brokers")), 1);
        await counts(region(page, "Metadata quorum"), 0);
      },
      as("alice"),
    );
  });

  dailyFlows(() => site, as("admin"));
  accountJobs(() => site, as("admin"));
});

inBrowser("failures", () => failureFlows(settingsOf));

inBrowser("tiered storage", () => tieredFlows(settingsOf));

describe.skipIf(chromiumPath === null || !hasNginx)("single sign-on", ssoFlows);
