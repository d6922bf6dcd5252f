/** The flows that run on one node and on three. Each uses topics and groups of its own. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { button, counts, dialog, field, link, region, rows, sees, submit, withPage } from "../../harness/browser.ts";
import type { Site } from "./site.ts";

export function flows(site: () => Site, nodes: number): void {
  test("the overview of an empty cluster shows its nodes and how to send a record", () =>
    withPage(site().url, async (page) => {
      await sees(page, "Healthy.");
      await sees(page, "/api/v1/topics/hello/records");
      for (const name of ["Brokers", "Metadata quorum", "Log directories"])
        await counts(rows(region(page, name)), nodes);
      await counts(page.locator("canvas"), 3);
    }));

  test("a topic is created, changed and, after confirmation, deleted", () =>
    withPage(`${site().url}/topics`, async (page) => {
      await button(page, "Create topic").click();
      await field(page, "Name").fill("not valid");
      await button(page, "Create").click();
      await sees(dialog(page), "INVALID_TOPIC_EXCEPTION");
      await field(page, "Name").fill("managed");
      await field(page, "Partitions").fill("0");
      await button(page, "Create").click();
      await dialog(page).getByText("INVALID_TOPIC_EXCEPTION").waitFor({ state: "detached" });
      await field(page, "Partitions").fill("2");
      await field(page, "Replication factor").fill(String(nodes));
      await page.getByLabel("Settings").fill("retention.ms=7200000");
      await submit(page, "Create");
      await sees(page, /^No records$/);

      await link(page, "Partitions").click();
      await button(page, "Add partitions").click();
      await submit(page, "Add");
      await counts(rows(page, "in sync"), 3);

      await link(page, "Settings").click();
      await rows(page, /^retention\.ms7200000 \(2 h\)this topic/).waitFor();
      await button(page, "Edit retention.ms").click();
      await field(page, "Value").fill("86400000");
      await submit(page, "Save");
      await rows(page, /^retention\.ms86400000 \(1 d\)/).waitFor();
      await button(page, "Reset retention.ms").click();
      await submit(page, "Reset setting");
      await rows(page, /^retention\.ms604800000 \(7 d\)default/).waitFor();

      await button(page, "Delete").click();
      expect(await button(page, "Delete topic").isDisabled()).toBe(true);
      await field(page, "Type its name to confirm").fill("managed");
      await submit(page, "Delete topic");
      await sees(page, "Send your first record");
      await page.goBack();
      await sees(page, "UNKNOWN_TOPIC_OR_PARTITION");
    }));

  test("records are filtered, found by offset and time, exported and tailed", async () => {
    const firstMs = Math.floor(Date.now() / 60_000) * 60_000 - 3_600_000;
    const message = (n: number) => ({
      partition: n % 3,
      key: `key-${n}`,
      value: `value-${n}.`,
      headers: { parity: n % 2 === 0 ? "even" : "odd" },
      timestamp: String(firstMs + n * 1000),
    });
    await site().createTopic(
      "browsed",
      3,
      Array.from({ length: 90 }, (_, n) => message(n)),
    );
    await withPage(`${site().url}/topics/browsed`, async (page) => {
      await counts(rows(page), 50);
      expect(await rows(page).first().textContent()).toContain("value-89.");
      await page.getByText("More filters").click();
      await field(page, "Key contains").fill("key-1");
      await field(page, "Header").fill("parity=odd");
      await button(page, "Search").click();
      await sees(page, "6 records, newest first");
      await page.reload();
      await counts(rows(page), 6);

      await button(page, "Export").click();
      const [download] = await Promise.all([page.waitForEvent("download"), submit(page, "Download")]);
      const lines = readFileSync(await download.path(), "utf8")
        .trimEnd()
        .split("\n");
      expect(lines.map((line) => JSON.parse(line).key)).toEqual([1, 11, 13, 15, 17, 19].map((n) => `key-${n}`));

      await link(page, "Records").click();
      await sees(page, "50 records, newest first");
      await field(page, "Start").selectOption("earliest");
      await button(page, "Search").click();
      await button(page, "Later records").click();
      await sees(page, "40 records, oldest first");
      await field(page, "Start").selectOption("offset");
      await field(page, "Offset").fill("28");
      await button(page, "Search").click();
      await sees(page, "6 records, oldest first");
      await field(page, "Start").selectOption("time");
      const inKolkata = new Date(firstMs + 85_000 + 5.5 * 3_600_000).toISOString().slice(0, 19);
      await field(page, "Local time").fill(inKolkata);
      await button(page, "Search").click();
      await sees(page, "5 records, oldest first");

      await button(page, "Live tail").click();
      await sees(page, "Following the topic · 50 records, newest first");
      await site().send("browsed", [90, 91, 92].map(message));
      await counts(rows(page, /value-9\d\./), 3);
      await counts(rows(page), 50);
      await sees(page, "50 records, last received first");
    });
  });

  test("a record is produced, and an edited copy keeps the bytes that were not edited", async () => {
    const key = Buffer.of(0, 255, 65);
    const headers = { twice: ["a\r\n", "b"] };
    await site().createTopic("edited", 1, [{ key, value: '{"id":9007199254740993}', headers }]);
    await withPage(`${site().url}/topics/edited?record=0-0`, async (page) => {
      await sees(region(page, "Key"), /00 ff 41/);
      expect(await region(page, "Value").locator("pre").textContent()).toBe('{\n  "id": 9007199254740993\n}');
      await button(page, "Edit and resend").click();
      const value = page.getByRole("textbox", { name: "Value", exact: true });
      await value.fill("{broken");
      await button(dialog(page), "Produce").click();
      await sees(page, "The value is not valid JSON.");
      await value.fill('{"id":"é"}');
      await submit(page, "Produce");
      await button(page, "Produce").click();
      await value.fill("new");
      await submit(page, "Produce");
      await sees(page, "Produced to partition 0 at offset 2");
      await counts(rows(page), 3);
    });
    const { consumer, messages } = await site().consume("checker", "edited", 3);
    await consumer.disconnect();
    expect(messages.slice(1)).toMatchObject([
      { key, value: Buffer.from('{"id":"é"}'), headers: { twice: headers.twice.map((each) => Buffer.from(each)) } },
      { key: null, value: Buffer.from("new") },
    ]);
  });

  test("a group shows its lag, members and rebalances, and a reset is previewed before it applies", async () => {
    await site().createTopic(
      "lagging",
      1,
      Array.from({ length: 10 }, () => ({ value: "x" })),
    );
    const { consumer } = await site().consume("readers", "lagging", 10);
    await consumer.commitOffsets([{ topic: "lagging", partition: 0, offset: "3" }]);
    const committed = async () => (await site().admin.fetchOffsets({ groupId: "readers" }))[0]?.partitions[0]?.offset;
    await withPage(`${site().url}/groups?q=read`, async (page) => {
      await link(page, "readers").click();
      await sees(page.locator(".stats"), /^Lag in records7$/);
      await sees(page, "Not committed");
      await rows(region(page, "Members"), "lagging (0)").waitFor();
      await rows(region(page, "Rebalances")).first().waitFor();
      await counts(page.locator("canvas"), 2);
      await consumer.disconnect();

      await button(page, "Reset offsets").click();
      await button(page, "Preview").click();
      await sees(page, "3 records read again, 0 skipped");
      await field(page, "Move to").selectOption("latest");
      await button(page, "Preview").click();
      await sees(page, "0 records read again, 7 skipped");
      expect(await committed()).toBe("3");
      await submit(page, "Apply reset");
      expect(await committed()).toBe("10");

      await button(page, "Reset offsets").click();
      await field(page, "Move to").selectOption("previous");
      await button(page, "Preview").click();
      await sees(page, "7 records read again, 0 skipped");
      await submit(page, "Apply reset");
      expect(await committed()).toBe("3");

      await button(page, "Delete").click();
      await submit(page, "Delete group");
      expect(await committed()).toBeUndefined();
    }).finally(() => consumer.disconnect());
  });

  test("a group that an open transaction holds links to it", async () => {
    await site().createTopic("held", 1, [{ value: "committed" }]);
    const { consumer } = await site().consume("waiting", "held", 1);
    await consumer.commitOffsets([{ topic: "held", partition: 0, offset: "1" }]);
    await consumer.disconnect();
    const producer = site().kafka.producer({ transactionalId: "slow-writer", transactionTimeout: 600_000 });
    await producer.connect();
    const transaction = await producer.transaction();
    await transaction.send({ topic: "held", messages: [{ value: "open" }] });
    await withPage(`${site().url}/groups/waiting`, async (page) => {
      await sees(page, "An open transaction holds held-0.");
      await link(page, "slow-writer").click();
      await rows(page, /slow-writerongoingheld \(0\)/).waitFor();
    }).finally(() => producer.disconnect());
  });
}
