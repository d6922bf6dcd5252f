/** Finding, marking and replaying records in the console. SCREENSHOTS=DIRECTORY saves pictures of the pages. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { isLong } from "../../../base/testing/long.ts";
import { fillOrders } from "../../../bench/scale/orders.ts";
import { button, counts, dialog, field, link, region, rows, sees, submit, withPage } from "../../harness/browser.ts";
import { until } from "../../harness/wait.ts";
import type { Site } from "./site.ts";

/** Beyond the 100,000 records of one read, also in the short form. */
const ORDERS = isLong ? 10_000_000 : 120_000;

async function screenshots(page: Page, name: string): Promise<void> {
  const directory = process.env.SCREENSHOTS;
  if (directory === undefined) return;
  for (const [variant, colorScheme, width] of [
    ["dark", "dark", 1280],
    ["phone", "light", 375],
    ["light", "light", 1280],
  ] as const) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 720 });
    await page.screenshot({ path: join(directory, `${name}-${variant}.png`), fullPage: width === 375 });
  }
}

async function find(page: Page, mode: string, text: string): Promise<void> {
  await field(page, "Search by").selectOption({ label: mode });
  await field(page, "Find").fill(text);
  await button(page, "Search").click();
}

export function searchFlows(site: () => Site, bootstrap: () => string): void {
  test(`a key and a field value are found among ${ORDERS} records`, async () => {
    await fillOrders(bootstrap(), "orders", ORDERS, "lz4");
    const all = `searched ${ORDERS.toLocaleString("en")} records`;
    await withPage(`${site().url}/topics/orders`, async (page) => {
      page.setDefaultTimeout(300_000);
      await rows(page, `order-${ORDERS - 1}`).waitFor();
      await find(page, "Key", "order-17");
      await sees(page, `1 record, newest first · ${all}`);
      await rows(page, '{"id":17,').waitFor();
      await screenshots(page, "key");
      await find(page, "Expression", 'value.id == 21 && value.country == "DE"');
      if (isLong) {
        await sees(page, /searched [1-9]\d%/);
        await screenshots(page, "running");
        await button(page, "Stop").click();
        await sees(page, "No match in what was read");
        await button(page, "Search").click();
      }
      await rows(page, "order-21").waitFor();
      await sees(page, `1 record, newest first · ${all}`);
      await screenshots(page, "expression");
      await find(page, "Text", "no such text");
      await sees(page, "No records match");
      await sees(page, `0 records, newest first · ${all}`);
      await find(page, "Expression", "value.id >");
      await sees(page, "The filter is not valid");

      await find(page, "Text", "");
      await button(page, "Earlier records").click();
      await rows(page, `order-${ORDERS - 100}`).waitFor();
      await button(page, "Later records").click();
      await rows(page, `order-${ORDERS - 1}`).waitFor();
      expect(await rows(page).last().textContent()).toContain(`order-${ORDERS - 50}`);
    });
  }, 800_000);

  test("a search that was cut off does not say that no records match", () =>
    withPage(`${site().url}/topics/orders`, async (page) => {
      const progress = {
        scannedRecords: 5,
        scannedBytes: 5,
        scannedOffsets: 5,
        totalOffsets: 9,
        cursor: "4",
        origin: "9",
      };
      await page.route("**/search?*text=*", (route) => route.fulfill({ body: `${JSON.stringify({ progress })}\n` }));
      await find(page, "Text", "anything");
      await sees(page, "does not respond");
      await button(page, "Search further").waitFor();
      await counts(page.getByText("No records match"), 0);

      const unread = [{ partition: 1, error: "LEADER_NOT_AVAILABLE", message: "It has no leader." }];
      const summary = { ...progress, totalOffsets: 5, stopped: "incomplete", unread, skipped: null, failed: null };
      await page.route("**/search?*text=*", (route) => route.fulfill({ body: `${JSON.stringify({ summary })}\n` }));
      await find(page, "Text", "anything else");
      await sees(page, "Partition 1 could not be read");
      await sees(page, /searched 5 records$/);
      await counts(page.getByText("No records match"), 0);
    }));

  test("a search that ends inside a batch shows only the share that it covered", async () => {
    const records = Array.from({ length: 200 }, (_, n) => ({ value: `line ${n}` }));
    await site().createTopic("one-batch", 1, records);
    await withPage(`${site().url}/topics/one-batch?text=line&from=oldest`, async (page) => {
      await sees(page, /^50 records, oldest first · searched 25%$/);
      await page.goto("/topics/one-batch?text=line");
      await sees(page, /^50 records, newest first · searched 25%$/);
      await find(page, "Text", "line 199");
      await sees(page, /^1 record, newest first · searched 200 records \(100%\)$/);
    });
  });

  test("the list of topics says which groups it counts", () =>
    withPage(`${site().url}/topics`, (page) =>
      page.getByRole("columnheader", { name: "Groups with offsets" }).waitFor(),
    ));

  test("dead letters are decoded and marked, exported, imported and sent to another topic", async () => {
    const letters = [
      {
        key: Buffer.from("0000000000001267", "hex"),
        value: Buffer.from("81a16e11", "hex"),
        headers: { h: Buffer.of(255) },
      },
      { key: Buffer.from("Köln am Rhein", "latin1"), value: Buffer.from("089601120568656c6c6f", "hex") },
      { key: null, value: Buffer.from(`8=FIX.4.2\x0158=${"long ".repeat(100)}\x01`) },
    ];
    await site().createTopic("dead", 1, letters);
    for (const name of ["imported", "retried"]) await site().createTopic(name, 1);
    const producer = site().kafka.producer({ transactionalId: "dead-writer", transactionTimeout: 600_000 });
    await producer.connect();
    const aborted = await producer.transaction();
    await aborted.send({ topic: "dead", messages: [{ value: "given up" }] });
    await aborted.abort();
    await (await producer.transaction()).send({ topic: "dead", messages: [{ value: "not yet" }] });
    const stored = async (topic: string) => {
      const url = `${site().url}/api/v1/topics/${topic}/records?format=base64&isolation=read_uncommitted`;
      const { records } = await (await fetch(url)).json();
      return records.map(({ key, value, headers }) => ({ key, value, headers }));
    };
    await until(async () => (await stored("dead")).length === 5);
    const originals = await stored("dead");
    await withPage(`${site().url}/topics/dead`, async (page) => {
      for (const text of [
        'int64? 4711msgpack? {"n":17}',
        'latin1? Köln am Rheinprotobuf? {"1":150,"2":"hello"}',
        "8=FIX.4.2\\x0158",
        "aborted given up",
        "open not yet",
      ]) {
        await rows(page, text).waitFor();
      }
      await screenshots(page, "decoded");
      await link(page, "0").click();
      expect(await region(page, "Value").locator("pre").textContent()).toBe('{\n  "n": 17\n}');
      await screenshots(page, "drawer");
      await page.keyboard.press("Escape");
      await link(page, "3").click();
      await sees(dialog(page), "Its transaction was aborted");
      await page.keyboard.press("Escape");

      await button(page, "Export").click();
      const [download] = await Promise.all([page.waitForEvent("download"), submit(page, "Download")]);
      const file = await download.path();
      const lines = readFileSync(file, "utf8").trimEnd().split("\n");
      expect(lines.map((line) => JSON.parse(line).transaction).slice(2)).toEqual([undefined, "aborted", "open"]);

      await button(page, "Export").click();
      await field(dialog(page), "Number of records").fill("2");
      await submit(page, "Download");
      await sees(page, "Exported 2 records; more match beyond this limit");

      await field(page, "Committed only").check();
      await counts(rows(page), 3);
      for (const position of ["0-0", "0-2"]) await field(page, `Select ${position}`).check();
      await button(page, "Send 2 to topic").click();
      await field(dialog(page), "Topic").fill("retired");
      await button(dialog(page), "Send").click();
      await sees(dialog(page), "Topic retired does not exist");
      await screenshots(page, "send");
      await field(dialog(page), "Topic").fill("retried");
      await submit(page, "Send");
      expect(await stored("retried")).toEqual([originals[0], originals[2]]);

      await page.goto("/topics/imported");
      await button(page, "Import").click();
      await field(page, "File").setInputFiles(file);
      await screenshots(page, "import");
      const asksBeforeLeaving = () =>
        page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));
      let askedWhileSending = false;
      await page.route("**/api/v1/topics/imported/records*", async (route) => {
        if (route.request().method() === "POST") askedWhileSending = await asksBeforeLeaving();
        await route.continue();
      });
      await submit(page, "Import");
      await sees(page, "Imported 3 records to imported; left out 2 aborted or open");
      await page.unrouteAll({ behavior: "ignoreErrors" });
      expect([askedWhileSending, await asksBeforeLeaving()]).toEqual([true, false]);
      expect(await stored("imported")).toEqual(originals.slice(0, 3));
    }).finally(() => producer.disconnect());
  });
}
