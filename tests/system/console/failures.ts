/** The console while leaders move, and while nodes, a Connect worker or a mirror's source are down. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { longOnly } from "../../../base/testing/long.ts";
import { startOdradek } from "../../harness/brokers.ts";
import { button, counts, dialog, field, link, region, rows, sees, submit, withPage } from "../../harness/browser.ts";
import { type Cluster, startCluster } from "../../harness/cluster.ts";
import { startConnectWorker } from "../../harness/connect-worker.ts";
import { freePorts, reservePort } from "../../harness/ports.ts";
import { until } from "../../harness/wait.ts";
import { chooseTarget, exported, numbered } from "./jobs.ts";
import { Site } from "./site.ts";

export function failureFlows(settingsOf: (httpPort: number) => Record<string, string>): void {
  describe("on three nodes", () => {
    let cluster: Cluster;
    let site: Site;
    const values = numbered(3_000);
    const create = async (topic: string, ...lists: number[][]): Promise<void> => {
      const replicaAssignment = lists.map((replicas, partition) => ({ partition, replicas }));
      await site.admin.createTopics({ topics: [{ topic, replicaAssignment }], waitForLeaders: false });
    };
    beforeAll(async () => {
      const ports = await freePorts(3);
      cluster = await startCluster({ kind: "odradek", nodes: 3, asInProduction: true, own: ports.map(settingsOf) });
      site = new Site(ports[0] as number, cluster.node(1).bootstrap);
    });
    afterAll(async () => {
      await site.admin.disconnect();
      await cluster.dispose();
    });

    longOnly(test)("an undrain counts the moves that it starts", async () => {
      await create("spread", ...[1, 2, 3, 1, 2, 3].map((id) => [id]));
      await withPage(`${site.url}/balance`, async (page) => {
        await button(page, "Drain (broker 3)").click();
        await submit(page, "Drain");
        await sees(page, /Draining.*: done\./);
        await button(page, "Undrain (broker 3)").click();
        await submit(page, "Undrain");
        await sees(page, /Its plan has 2 moves/);
        await sees(page, "Balancing the cluster: done.");
      });
    });

    test("search, export and replay lose and repeat nothing while the leaders move", async () => {
      await create("source", [3, 1, 2]);
      await create("target", [2, 1, 3]);
      for (const topic of ["half", "half-target"]) await create(topic, [1], [3]);
      await site.send(
        "source",
        values.map((value) => ({ value })),
      );
      await site.send(
        "half",
        [0, 1].map((partition) => ({ key: `k${partition}`, value: `in ${partition}`, partition })),
      );
      await withPage(`${site.url}/topics/source`, async (page) => {
        const [node2, node3] = [cluster.node(2), cluster.node(3)];
        let requests = 0;
        let stopped: Promise<unknown> | undefined;
        await page.route("**/target/records?*", async (route) => {
          if (++requests === 2) stopped = node2.stop();
          if (requests === 3) await stopped;
          await route.continue();
        });
        await chooseTarget(page, "target");
        await submit(page, "Send");
        await sees(page, "Sent 3,000 records to target");
        await node2.start();
        const source = async () => (await site.admin.fetchTopicMetadata({ topics: ["source"] })).topics[0];
        await until(async () => (await source())?.partitions[0]?.isr.length === 3);
        // The node is not fenced yet when the search begins.
        await node3.kill();
        expect(await exported(page)).toEqual(values);
        await field(page, "Find").fill("v2999");
        await button(page, "Search").click();
        await sees(page, "1 record, newest first · searched 3,000 records");
      });
      expect(await site.values("target")).toEqual(values);
    });

    test("with an offline partition, a search and an export say what they lack, and a replay does not begin", async () => {
      await until(async () => (await (await fetch(`${site.url}/api/v1/topics/half`)).json()).unhealthyPartitions > 0);
      await withPage(`${site.url}/topics/half?text=in`, async (page) => {
        await sees(page, "Partition 1 could not be read");
        expect(await exported(page)).toEqual(["in 0"]);
        await sees(page, "Exported 1 record, but not all: partition 1 could not be read.");
        await button(page, "Dismiss").click();
        await chooseTarget(page, "target");
        await button(dialog(page), "Send").click();
        await sees(dialog(page), "Nothing was sent, because partition 1 could not be read.");
        await submit(page, "Cancel");
        await field(page, "Select 0-0").check();
        await chooseTarget(page, "half-target");
        await button(dialog(page), "Send").click();
        await sees(dialog(page), "Nothing was sent, because partition 1 of half-target is offline.");
      });
      expect(await site.ends("target")).toEqual([values.length]);
    });

    test("what a dead broker cannot report is not shown as zero, and its row fits", async () => {
      const fits = async (page: Page): Promise<void> => {
        await rows(region(page, "Brokers"), /^3.*down since/).waitFor();
        const table = region(page, "Brokers").locator(".scroll");
        expect(await table.evaluate((each) => each.scrollWidth - each.clientWidth)).toBe(0);
      };
      await withPage(site.url, async (page) => {
        await sees(page.locator(".stats"), /^Size on disk≥ /);
        await fits(page);
        await page.goto("/brokers/3?tab=clients");
        await sees(page, "– connected");
        await counts(page.getByText("No client is connected"), 0);
        await page.goto("/balance");
        await rows(region(page, "Brokers"), /^3.*down.*\d–/).waitFor();
        await page.goto("/topics/half");
        await sees(page, "1 offline partition");
        await page.setViewportSize({ width: 390, height: 700 });
        await page.goto("/brokers");
        await fits(page);
      });
    });

    test("without a quorum, no dead broker is online and no topic is healthy", async () => {
      await create("alone", [1]);
      await cluster.node(2).kill();
      await withPage(site.url, async (page) => {
        await sees(page, "No metadata quorum.");
        await sees(page.locator(".stats"), /^Brokers online1 of 3$/);
        await rows(region(page, "Brokers"), /^2.*down/).waitFor();
        await link(page, "Topics").click();
        await rows(page, /^alone.*unknown/).waitFor();
        await counts(page.getByText("replicas in sync", { exact: true }), 0);
      });
    });
  });

  longOnly(test)("a connector whose only worker is killed is not shown as running", async () => {
    await using cleanup = new AsyncDisposableStack();
    const [port, directory] = [await reservePort(), mkdtempSync(join(tmpdir(), "console-worker-"))];
    cleanup.defer(() => rmSync(directory, { recursive: true }));
    const broker = await startOdradek({ settings: settingsOf(port) });
    cleanup.defer(() => broker.dispose());
    const settings = { "odradek.connect.allowed.paths": directory };
    const worker = await startConnectWorker({
      kind: "odradek",
      mode: "distributed",
      bootstrap: broker.bootstrap,
      directory,
      settings,
    });
    cleanup.defer(async () => void (await worker.end("SIGKILL")));
    writeFileSync(join(directory, "lines"), "");
    const config = { "connector.class": "FileStreamSource", file: join(directory, "lines"), topic: "lines" };
    expect(await worker.request("POST", "/connectors", { name: "lines", config })).toMatchObject({ status: 201 });
    await withPage(`http://localhost:${port}/connectors`, async (page) => {
      await rows(page, /^linesrunning/).waitFor();
      await worker.end("SIGKILL");
      await rows(page, /^linesno worker/).waitFor();
      await link(page, "Overview").click();
      await sees(region(page, "Findings"), 'Connector "lines" has no worker');
    });
  });

  longOnly(test)("a mirror whose source is down is not shown as running, or without lag", async () => {
    await using cleanup = new AsyncDisposableStack();
    const port = await reservePort();
    const source = await startCluster({ kind: "odradek", nodes: 1 });
    cleanup.defer(() => source.dispose());
    const broker = await startOdradek({ settings: settingsOf(port) });
    cleanup.defer(() => broker.dispose());
    const origin = new Site(0, source.bootstrap);
    await origin.createTopic("copied", 1, [{ value: "v" }]);
    await origin.admin.disconnect();
    await withPage(`http://localhost:${port}/mirrors`, async (page) => {
      await button(page, "Create mirror").click();
      await field(page, "Name").fill("dr");
      await field(page, "Topics, as a regular expression").fill("copied");
      await field(page, "Client properties of the source").fill(`bootstrap.servers=${source.bootstrap}`);
      await button(dialog(page), "Create").click();
      await rows(page, /^copiedcopying0/).waitFor();
      await page.goto("/mirrors/dr");
      await button(page, "Delete").click();
      await button(dialog(page), "Delete mirror").click();
      await sees(dialog(page), "Use Promote or Fail over first.");
      await submit(page, "Cancel");
      await source.node(1).kill();
      await sees(page.locator("main > header"), "not copying");
      await sees(page.locator(".stats"), /^Lag–$/);
    });
  });
}
