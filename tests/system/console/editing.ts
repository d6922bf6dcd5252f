/** Changing schemas and connectors, the record browser's columns, and what the overview points to. */

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { isLong } from "../../../base/testing/long.ts";
import {
  button,
  counts,
  dialog,
  field,
  link,
  region,
  rows,
  sees,
  submit,
  violationsOn,
  withPage,
} from "../../harness/browser.ts";

const PHONE = { viewport: { width: 375, height: 700 } };

export function editingFlows(site, worker) {
  test("a schema is registered, starts the produce form, gets a version under a new level, and is deleted", async () => {
    await site().createTopic("parcels", 1);
    const schemaOf = (type) => JSON.stringify({ type: "record", name: "P", fields: [{ name: "grams", type }] });
    await withPage(`${site().url}/registry`, async (page) => {
      await button(page, "Register schema").click();
      await field(page, "Subject").fill("parcels-value");
      await field(page, "Schema").fill(schemaOf("int"));
      await submit(page, "Register");
      await sees(page, "1 version");

      await page.goto("/topics/parcels");
      await button(page, "Produce").click();
      expect(JSON.parse(await page.getByRole("textbox", { name: "Value", exact: true }).inputValue())).toEqual({
        grams: 0,
      });
      await submit(page, "Produce");
      await rows(page, /avro.*"grams":0/).waitFor();

      await page.goto("/registry/parcels-value");
      const registerString = async () => {
        await button(page, "New version").click();
        await field(dialog(page), "Schema").fill(schemaOf("string"));
        await button(dialog(page), "Register").click();
      };
      await registerString();
      await sees(dialog(page), /grams/);
      await dialog(page).getByRole("alert").waitFor();
      await button(page, "Cancel").click();
      await button(page, "Compatibility").click();
      await field(page, "Level").selectOption("NONE");
      await submit(page, "Save");
      await sees(page, "compatibility NONE");
      await registerString();
      await button(page, "Delete version 2").click();
      await submit(page, "Delete version");
      await rows(region(page, "Versions"), "Deleted").waitFor();
      await button(page, "Delete subject").click();
      await submit(page, "Delete subject");
    });
    expect(await (await fetch(`${site().url}/subjects`)).json()).not.toContain("parcels-value");
  });

  test("on a phone, a connector is made from its form, named on the overview, edited and deleted", () =>
    withPage(
      site().url,
      async (page) => {
        await button(page, "Menu").click();
        await link(page, "Connectors").click();
        await link(page, "Quotas").waitFor({ state: "hidden" });
        await button(page, "Create connector").click();
        await field(page, "Name").fill("files");
        await field(page, "Class").selectOption("example.FileSink");
        await field(page, "file").fill("/a");
        await dialog(page).getByText("Optional settings").click();
        await field(page, "pin").fill("hunter2");
        expect(await violationsOn(page)).toEqual([]);
        await submit(page, "Create");
        const config = { "connector.class": "example.FileSink", file: "/a", pin: "hunter2" };
        expect(worker().connectors.get("files").info.config).toEqual(config);

        worker().setTask("files", { state: "FAILED", trace: `org.example.${"Long".repeat(40)}Exception` });
        await page.route("**/stalled-groups*", (route) =>
          route.fulfill({ json: { items: [{ id: "stuck" }], total: 1 } }),
        );
        await page.route("**/api/v1/mirrors", (route) =>
          route.fulfill({ json: { mirrors: [{ name: "dr", state: "paused" }] } }),
        );
        await page.goto("/");
        await sees(page, "1 stalled group: stuck");
        await sees(page, "1 paused mirror: dr");
        await link(page, "files").click();
        await rows(region(page, "Settings"), "[hidden]").waitFor();
        const widths = await page.evaluate(() =>
          [document.documentElement, ...document.querySelectorAll(".scroll")].map(
            (each) => each.scrollWidth - each.clientWidth,
          ),
        );
        expect(widths).toEqual([0, 0, 0]);

        await button(page, "Edit").click();
        await field(page, "file").fill("/b");
        await button(dialog(page), "Save").click();
        await sees(dialog(page), "cannot keep the hidden value of pin");
        expect(await page.content()).not.toContain("hunter2");
        await field(page, "pin").fill("new");
        await submit(page, "Save");
        expect(worker().connectors.get("files").info.config).toEqual({
          ...config,
          name: "files",
          file: "/b",
          pin: "new",
        });
        await button(page, "Delete").click();
        await field(page, "Type its name to confirm").fill("files");
        await submit(page, "Delete connector");
        expect(worker().connectors.has("files")).toBe(false);
      },
      PHONE,
    ));

  test("resend, replay and deletion use the partitions where another client has put a key", async () => {
    const configEntries = [{ name: "cleanup.policy", value: "compact" }];
    await site().admin.createTopics({ topics: [{ topic: "people", numPartitions: 4, configEntries }] });
    // Java's hash of this key is partition 1.
    await site().send("people", [{ key: "anna", value: "first", partition: 3 }]);
    const headers = { "kafka_dlt-original-topic": "people", "kafka_dlt-original-partition": Buffer.of(0, 0, 0, 2) };
    await site().createTopic("fixes", 1, [
      { key: "anna", value: "fix" },
      { key: "anna", value: "dead", headers },
    ]);
    const ends = async () =>
      (await site().admin.fetchTopicOffsets("people"))
        .sort((a, b) => a.partition - b.partition)
        .map(({ high }) => Number(high));
    await withPage(`${site().url}/topics/people?record=3-0`, async (page) => {
      await button(page, "Edit and resend").click();
      await submit(page, "Produce");
      await sees(page, "Produced to partition 3");
      await page.goto("/topics/fixes");
      await counts(rows(page), 2);
      await button(page, "Send to topic").click();
      await field(dialog(page), "Topic").fill("people");
      await submit(page, "Send");
      expect(await ends()).toEqual([0, 0, 1, 3]);
      await page.goto("/topics/people?record=3-0");
      await button(page, "Delete key").click();
      await sees(dialog(page), "4 values in partitions 2, 3");
      await submit(page, "Delete key");
      expect(await ends()).toEqual([0, 0, 2, 4]);
      await page.goto("/topics/fixes?record=0-0");
      await button(page, "Delete key").click();
      await sees(dialog(page), "is not compacted");
    });
  });

  test("a retention that deletes records says how many, and asks", async () => {
    await site().createTopic("kept", 1, [{ value: "a" }, { value: "b" }]);
    await site().admin.setOffsets({ groupId: "keeper", topic: "kept", partitions: [{ partition: 0, offset: "1" }] });
    await withPage(`${site().url}/topics/kept?tab=settings`, async (page) => {
      // The unread record is too young to be deleted now.
      await button(page, "Edit retention.ms").click();
      await field(page, "Value").fill("10min");
      await page.keyboard.press("Enter");
      await sees(
        dialog(page),
        "of 2 now or within an hour. Retention deletes whole segments, so records beyond it can stay for longer. Any group loses the records that it does not read in time.",
      );
      await button(dialog(page), "Cancel").click();
      await button(page, "Edit retention.ms").click();
      await field(page, "Value").fill("2d");
      await submit(page, "Save");
      await rows(page, /^retention\.ms172800000 /).waitFor();
      await button(page, "Edit retention.ms").click();
      await field(page, "Value").fill("7");
      await page.keyboard.press("Enter");
      await sees(dialog(page), "expire after 7 ms. That can delete up to 2 records of 2");
      await sees(dialog(page), "Group keeper has not committed up to 1 record that could be deleted now.");
      expect(await button(page, "Save and delete records").isDisabled()).toBe(true);
      await field(page, "Type the setting's name to confirm").fill("retention.ms");
      await submit(page, "Save and delete records");
      await rows(page, /^retention\.ms7 /).waitFor();
    });
  });

  test("a setting that was changed elsewhere meanwhile is not overwritten", async () => {
    await site().createTopic("contested", 1);
    await withPage(`${site().url}/topics/contested?tab=settings`, async (page) => {
      await button(page, "Edit segment.ms").click();
      const configEntries = [{ name: "segment.ms", value: "7200000" }];
      await site().admin.alterConfigs({ resources: [{ type: 2, name: "contested", configEntries }] });
      await field(page, "Value").fill("1h");
      await button(dialog(page), "Save").click();
      await sees(dialog(page), "segment.ms is 7200000 now");
    });
  });

  test("fields become columns, the search is saved, and CSV has them as text", async () => {
    const value = `{"padding":"${"x".repeat(500)}","id":9007199254740993,"buyer":{"name":"=1+1"}}`;
    await site().createTopic("sales", 1, [{ key: "k", value }]);
    await withPage(`${site().url}/topics/sales?text=buyer`, async (page) => {
      await button(page, "Columns").click();
      for (const path of ["value.id", "value.buyer.name"]) await dialog(page).getByLabel(path).check();
      await submit(page, "Show");
      await rows(page, "9007199254740993=1+1").waitFor();
      await button(page, "Saved searches").click();
      await field(page, "Save the current search as").fill("Buyers");
      await submit(page, "Save");
      await page.goto("/topics/sales");
      await button(page, "Saved searches").click();
      await link(page, "Buyers").click();
      await rows(page, "9007199254740993=1+1").waitFor();
      expect(await field(page, "Find").inputValue()).toBe("buyer");
      await button(page, "Export").click();
      await field(page, "Format").selectOption("csv");
      const [download] = await Promise.all([page.waitForEvent("download"), submit(page, "Download")]);
      expect(readFileSync(await download.path(), "utf8")).toMatch(
        /"value.id","value.buyer.name","tombstone"\r\n0,0,\d+,,"k","'9007199254740993","'=1\+1",false\r\n$/,
      );
    });
  });

  test("axe-core finds nothing on the main pages, in either theme; the long run checks every section", async () => {
    await site().createTopic("checked", 1, [{ value: '{"a":1}' }]);
    await withPage(site().url, async (page) => {
      const found = [];
      const check = async (name) => {
        await counts(page.locator("[aria-busy=true]"), 0);
        found.push(...(await violationsOn(page)).map((each) => `${name} ${each}`));
      };
      // Most sections appear only once the session has loaded.
      await link(page.locator(".sections"), "Mirrors").waitFor();
      for (const title of isLong ? await page.locator(".sections a").allTextContents() : ["Overview", "Topics"]) {
        await link(page.locator(".sections"), title).click();
        await page.getByRole("heading", { level: 1, name: title }).waitFor();
        await check(title);
      }
      await page.goto("/topics/checked");
      await rows(page).first().waitFor();
      // A badge of each tone, on the backgrounds that badges have.
      await page.evaluate(() => {
        for (const parent of document.querySelectorAll("h1, th:first-child, td:first-child")) {
          for (const tone of ["good", "warn", "bad", "accent", "neutral"]) {
            parent.append(
              Object.assign(document.createElement("span"), { className: `badge ${tone}`, textContent: tone }),
            );
          }
        }
      });
      await check("light");
      await button(page, "Switch theme").click();
      await check("dark");
      expect(found).toEqual([]);
    });
  });
}
