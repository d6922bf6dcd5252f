/** The daily pages, on a node with SASL and ACLs. */
import { expect, test } from "bun:test";
import { button, counts, dialog, field, link, region, rows, sees, submit, withPage } from "../../harness/browser.ts";

const markup = `<img src=x onerror="document.title='ran'"><b>/?#%`;
const hasNoMarkup = (page) => counts(page.locator("main img, main b:not(.legend b), dialog img, dialog b"), 0);

export function dailyFlows(siteOf, options) {
  const open = (path, use, more = {}) => withPage(siteOf().url + path, use, { ...options, ...more });

  test("topics are sorted by size, take typed settings, and are purged", async () => {
    await siteOf().createTopic("daily-a", 1, [{ value: "small" }]);
    await siteOf().createTopic("daily-b", 1, Array(10).fill({ value: "x".repeat(1000) }));
    await open("/topics?q=daily", async (page) => {
      await button(page, "Size").click();
      await rows(page).first().filter({ hasText: "daily-b" }).waitFor();
      await page.reload();
      await page.locator("th[aria-sort=descending]", { hasText: "Size" }).waitFor();
      await link(page, "daily-b").click();

      await link(page, "Settings").click();
      await button(page, "Edit retention.bytes").click();
      await field(page, "Value").fill("");
      await sees(dialog(page), "Enter a value.");
      await field(page, "Value").fill("10 GB");
      await sees(dialog(page), "This means 10000000000 (9.31 GiB)");
      await submit(page, "Save");
      await rows(page, /^retention\.bytes10000000000/).waitFor();
      await button(page, "Edit compression.type").click();
      await field(page, "Value").selectOption("zstd");
      await submit(page, "Save");
      await rows(page, /^compression\.typezstd/).waitFor();
      await rows(page, /^leader\.replication\.throttled\.replicasempty/).waitFor();
      await button(page, "Edit compression.lz4.level").click();
      await field(page, "Value").fill("3");
      await submit(page, "Save");
      await sees(page, "Stored compression.lz4.level, but it has no effect on Odradek.");
      await button(page, "Dismiss").click();

      await button(page, "Purge").click();
      await sees(dialog(page), "This deletes up to 10 records");
      await field(dialog(page), "Delete").selectOption("offset");
      await field(page, "Type the topic's name to confirm").fill("daily-b");
      expect(await button(dialog(page), "Purge").isDisabled()).toBe(true);
      await sees(dialog(page), "Name the partition of that offset.");
      await field(dialog(page), "Partition").fill("0");
      await field(page, "First offset to keep").fill("4");
      await sees(dialog(page), "This deletes up to 4 records");
      await submit(page, "Purge");

      await button(page, "Edit cleanup.policy").click();
      await field(page, "compact").check();
      await button(dialog(page), "Save").click();
      await field(page, "Type the setting's name to confirm").fill("cleanup.policy");
      await submit(page, "Save and delete records");
      await rows(page, /^cleanup\.policycompact,delete/).waitFor();
    });
    expect(await siteOf().admin.fetchTopicOffsets("daily-b")).toMatchObject([{ low: "4", high: "10" }]);
  });

  test("a broker's setting is changed for all brokers, and reset", () =>
    open("/brokers", async (page) => {
      await rows(page, "online").click();
      await field(page, "Search settings").fill("log.roll.ms");
      await button(page, "Edit log.roll.ms").click();
      await field(page, "Value").fill("36h");
      await field(page, "Applies to").selectOption("cluster");
      await submit(page, "Save");
      await rows(page, "129600000 (1.5 d)cluster default").waitFor();
      await button(page, "Reset log.roll.ms").click();
      await submit(page, "Reset setting");
      await counts(rows(page, "cluster default"), 0);

      await button(page, "Edit log.roll.ms").click();
      await field(page, "Value").fill("48h");
      await submit(page, "Save");
      await rows(page, "172800000 (2 d)broker").waitFor();
      await button(page, "Edit log.roll.ms").click();
      await sees(dialog(page), "hides the cluster default");
      await counts(field(page, "Applies to"), 0);
      await page.keyboard.press("Escape");
      await button(page, "Reset log.roll.ms").click();
      await submit(page, "Reset setting");
    }));

  test("a user gets a password, a quota and an answer about its access, and its name stays text", () =>
    open("/users", async (page) => {
      await button(page, "Create user").click();
      await field(dialog(page), "Password").fill("secret");
      for (const [name, message] of [
        ["  ", "Give the user's name."],
        [markup, "Give one user name"],
      ]) {
        await field(page, "Name").fill(name);
        await button(dialog(page), "Create").click();
        await sees(dialog(page), message);
      }
      await field(page, "Name").fill("zoe");
      await submit(page, "Create");
      await button(rows(page, "zoe"), "Delete").click();
      await submit(page, "Delete user");
      await counts(rows(page, "zoe"), 0);

      await link(page.locator("nav"), "Quotas").click();
      await button(page, "Set quota").click();
      await field(page, "User").fill(markup);
      for (const [limit, message] of [
        ["50%", "must be a number of bytes"],
        ["10 Mb/s", "bits or bytes"],
      ]) {
        await field(page, "Produce").fill(limit);
        await button(dialog(page), "Save").click();
        await sees(dialog(page), message);
      }
      await field(page, "Produce").fill("2 MiB/s");
      await submit(page, "Save");
      await rows(page, markup).filter({ hasText: "Produce 2 MiB/s" }).waitFor();
      await hasNoMarkup(page);
      await button(rows(page, markup), "Edit").click();
      await submit(page, "Save");
      await sees(page, "Nothing was changed");
      await button(rows(page, markup), "Delete").click();
      await submit(page, "Delete quota");
      await sees(page, "No quotas yet");

      await link(page, "ACLs").click();
      await field(page, "May user").fill("user:alice ");
      await field(page, "Named").fill("shared");
      await button(page, "Check").click();
      await sees(region(page, "Check access"), /^Yes.*An ACL allows read for User:alice on topic shared/);
      await field(page, "On").selectOption("GROUP");
      await field(page, "Named").fill(markup);
      await button(page, "Check").click();
      await sees(region(page, "Check access"), `No, User:alice may not read group ${markup}.`);
      await hasNoMarkup(page);
    }));

  test("a stalled group links to its record", async () => {
    const { admin } = siteOf();
    await admin.setOffsets({ groupId: "halted", topic: "daily-b", partitions: [{ partition: 0, offset: "7" }] });
    await open("/groups", async (page) => {
      // A stall takes 15 minutes. tests/system/status/applications.test.ts has the node's side.
      await page.route("**/api/v1/groups/halted", async (route) => {
        const group = await (await route.fetch()).json();
        const stall = { topic: "daily-b", partition: 0, offset: 7, sinceMs: Date.now(), count: 1 };
        await route.fulfill({ json: { ...group, stall } });
      });
      await link(page, "halted").click();
      await sees(page, "Stalled at offset 7 of daily-b-0.");
      await link(page, "Show this record").click();
      await sees(region(page, "Value"), "xxx");
      expect(await dialog(page).getAttribute("aria-label")).toContain("7");
      await page.unrouteAll({ behavior: "ignoreErrors" });
    });
  });

  test("connected clients are listed, and no daily page is wider than a phone", () =>
    open(
      "/clients?q=User:admin",
      async (page) => {
        await rows(page, "kafkajs").first().waitFor();
        for (const path of [
          "/clients",
          "/brokers",
          "/brokers/1",
          "/brokers/1?tab=disks",
          "/acls?user=alice&name=shared",
        ]) {
          await page.goto(path);
          await rows(page).first().waitFor();
          expect([path, await page.evaluate(() => document.documentElement.scrollWidth)]).toEqual([path, 375]);
        }
      },
      { viewport: { width: 375, height: 700 } },
    ));
}
