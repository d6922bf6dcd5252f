/** Whole jobs in the console. Their results are read back through Kafka's protocol. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import type { Page } from "playwright-core";
import { button, counts, dialog, field, link, region, rows, sees, submit, withPage } from "../../harness/browser.ts";
import type { Site } from "./site.ts";

const PHONE = { viewport: { width: 375, height: 700 } };
const DAY_MS = 86_400_000;

export const numbered = (count: number, prefix = "v"): string[] => Array.from({ length: count }, (_, n) => prefix + n);

/** The values in the file, at the dialog's defaults. */
export async function exported(page: Page): Promise<string[]> {
  await button(page, "Export").click();
  const [download] = await Promise.all([page.waitForEvent("download"), submit(page, "Download")]);
  const lines = readFileSync(await download.path(), "utf8").split("\n");
  return lines.filter(Boolean).map((line) => JSON.parse(line).value);
}

/** Leaves the dialog open, ready to be submitted. */
export async function chooseTarget(page: Page, topic: string): Promise<void> {
  await page.getByRole("button", { name: /^Send (\d+ )?to topic$/ }).click();
  await field(dialog(page), "Topic").fill(topic);
}

export function jobs(site: () => Site, worker): void {
  const open = (path: string, use: (page: Page) => Promise<void>, options = {}) =>
    withPage(site().url + path, use, options);
  const textbox = (page: Page, name: string) => dialog(page).getByRole("textbox", { name, exact: true });

  test("export and replay take every match from any page, or exactly the ticked rows", async () => {
    const wanted = numbered(60, "wanted-");
    await site().createTopic(
      "matches",
      1,
      wanted.flatMap((value) => [{ value }, { value: "other" }]),
    );
    await site().createTopic("matched", 1);
    await open("/topics/matches?text=wanted", async (page) => {
      const copy = async (): Promise<string[]> => {
        await chooseTarget(page, "matched");
        await submit(page, "Send");
        return exported(page);
      };
      await counts(rows(page), 50);
      expect(await copy()).toEqual(wanted);
      await button(page, "Earlier records").click();
      await counts(rows(page), 10);
      expect(await copy()).toEqual(wanted);
      await field(page, "Select 0-2").check();
      await button(page, "Later records").click();
      await field(page, "Select 0-118").check();
      expect(await copy()).toEqual(["wanted-1", "wanted-59"]);
      await field(page, "Find").fill("other");
      await button(page, "Search").click();
      await button(page, "Send to topic").waitFor();
    });
    expect(await site().values("matched")).toEqual([...wanted, ...wanted, "wanted-1", "wanted-59"]);
  });

  test("a produced record is what the form shows, and a lost response or a deleted topic is named", async () => {
    await site().createTopic("formed", 1, [{ key: "k", value: "old" }]);
    await open("/topics/formed?exactKey=k", async (page) => {
      await button(page, "Produce").click();
      await textbox(page, "Key").pressSequentially("k\nab");
      expect(await textbox(page, "Value").inputValue()).toBe("ab");
      await field(dialog(page), "Format").nth(1).selectOption("null");
      await button(dialog(page), "Produce").click();
      await sees(dialog(page), "is set to Null but is not empty");
      for (const key of ["End", "Backspace", "Backspace"]) await textbox(page, "Value").press(key);
      await submit(page, "Produce");
      await rows(page, "null (tombstone)").waitFor();

      await page.route("**/formed/records?*", (route) => route.fetch().then(() => route.abort()), { times: 1 });
      await button(page, "Produce").click();
      await textbox(page, "Value").fill("unanswered");
      await button(dialog(page), "Produce").click();
      await sees(dialog(page), /^The outcome is unknown\..*may have been made/);
      expect((await site().read("formed")).slice(1)).toMatchObject([
        { key: Buffer.from("k"), value: null },
        { key: null, value: Buffer.from("unanswered") },
      ]);

      await site().admin.deleteTopics({ topics: ["formed"] });
      await site().createTopic("formed", 1);
      await button(dialog(page), "Produce").click();
      await sees(dialog(page), "Topic formed has been deleted");
      expect(await site().ends("formed")).toEqual([0]);
    });
  });

  test("a replay that is cancelled says how many records are stored", async () => {
    await site().createTopic(
      "long",
      1,
      numbered(3_500).map((value) => ({ value })),
    );
    await site().createTopic("begun", 1);
    await open("/topics/long", async (page) => {
      let requests = 0;
      await page.route("**/begun/records?*", async (route) => {
        if (++requests === 2) await submit(page, "Cancel");
        await route.continue();
      });
      await chooseTarget(page, "begun");
      await button(dialog(page), "Send").click();
      await sees(page, "The replay was cancelled. 2,000 of 3,500 records are stored.");
      await button(page, "Dismiss").click();
    });
    expect(await site().values("begun")).toEqual(numbered(2_000));
  });

  test("a reset of the retention and a replay with old timestamps count what expires, and ask", async () => {
    const configEntries = [{ name: "retention.ms", value: "-1" }];
    await site().admin.createTopics({ topics: [{ topic: "archive", numPartitions: 1, configEntries }] });
    await site().send(
      "archive",
      [30, 20, 0].map((days) => ({ value: "v", timestamp: `${Date.now() - days * DAY_MS}` })),
    );
    await site().createTopic("weekly", 1);
    await open("/topics/archive", async (page) => {
      await chooseTarget(page, "weekly");
      await field(page, "Keep the timestamps").check();
      await button(dialog(page), "Send").click();
      await sees(dialog(page), "The retention of weekly deletes 2 records of 3");
      expect(await site().ends("weekly")).toEqual([0]);
      await field(page, "Type its name to confirm").fill("weekly");
      await submit(page, "Send with old timestamps");
      expect(await site().ends("weekly")).toEqual([3]);

      await link(page, "Settings").click();
      await button(page, "Reset retention.ms").click();
      await button(dialog(page), "Reset setting").click();
      await sees(dialog(page), "expire after 7 d. That can delete up to 2 records of 3");
      await rows(page, /^retention\.ms-1/).waitFor();
      await field(page, "Type the setting's name to confirm").fill("retention.ms");
      await submit(page, "Reset and delete records");
      await rows(page, /^retention\.ms604800000/).waitFor();
    });
  });

  test("a partition in which a group has no offset is shown, in no total, and reset", async () => {
    const { admin } = site();
    await site().createTopic("grown", 1, [{ value: "read" }]);
    await admin.setOffsets({ groupId: "growing", topic: "grown", partitions: [{ partition: 0, offset: "1" }] });
    await admin.createPartitions({ topicPartitions: [{ topic: "grown", count: 2 }] });
    await site().send(
      "grown",
      numbered(100).map((value) => ({ value, partition: 1, timestamp: `${Date.now() - DAY_MS}` })),
    );
    await open("/groups", async (page) => {
      await link(page, "growing").click();
      await rows(region(page, "Offsets"), /^grown-1.*none100–/).waitFor();
      await sees(page, "No offset in 1 partition.");
      expect(await region(page, "Offsets").getByRole("link").allInnerTexts()).toEqual(["grown-0"]);
      await sees(page.locator(".stats"), /^Lag in records0$/);
      await button(page, "Reset offsets").click();
      await field(page, "Move to").selectOption("latest");
      await button(page, "Preview").click();
      await submit(page, "Apply reset");
      await rows(region(page, "Offsets"), /^grown-1–1001000/).waitFor();
      await counts(page.getByText("No offset in"), 0);
      await button(page, "Reset offsets").click();
      await field(page, "Move to").selectOption("previous");
      await sees(dialog(page), "A partition that had no offset keeps its new one.");
    });
    const [{ partitions }] = await admin.fetchOffsets({ groupId: "growing", topics: ["grown"] });
    expect(partitions.map(({ offset }) => offset).sort()).toEqual(["1", "100"]);
  });

  test("what was confirmed: a reset commits the offsets of its preview", async () => {
    const { admin } = site();
    await site().createTopic("previewed", 1, [{ value: "a" }, { value: "b" }]);
    await admin.setOffsets({ groupId: "previewing", topic: "previewed", partitions: [{ partition: 0, offset: "1" }] });
    await open("/groups/previewing", async (page) => {
      await button(page, "Reset offsets").click();
      await field(page, "Move to").selectOption("latest");
      await button(page, "Preview").click();
      await sees(dialog(page), "1 skipped");
      await site().send("previewed", [{ value: "later" }]);
      await submit(page, "Apply reset");
    });
    const [{ partitions }] = await admin.fetchOffsets({ groupId: "previewing", topics: ["previewed"] });
    expect(partitions).toMatchObject([{ offset: "2" }]);
  });

  test("what was confirmed: Delete counts the records that arrive while it asks", async () => {
    await site().createTopic("doomed", 1, [{ value: "a" }]);
    await open("/topics/doomed", async (page) => {
      await button(page, "Delete").click();
      await sees(dialog(page), "up to 1 record");
      await site().send("doomed", [{ value: "b" }]);
      await sees(dialog(page), /up to 2 records.*Records that arrive before you confirm/);
      await field(page, "Type its name to confirm").fill("doomed");
      await site().send("doomed", [{ value: "c" }]);
      await submit(page, "Delete topic");
      await sees(page, "Deleted topic doomed with up to 3 records");
    });
  });

  test("what was confirmed: Send, Purge and Delete leave a later topic of the same name alone", async () => {
    for (const topic of ["reborn", "reborn-copy"]) await site().createTopic(topic, 1, [{ value: "old" }]);
    const isRefused = async (page: Page, action: string): Promise<void> => {
      await site().admin.deleteTopics({ topics: ["reborn"] });
      await site().createTopic("reborn", 1, [{ value: "new" }]);
      await button(dialog(page), action).click();
      await sees(dialog(page), "Topic reborn was deleted and created again");
      await page.reload();
    };
    await open("/topics/reborn", async (page) => {
      await field(page, "Select 0-0").check();
      await chooseTarget(page, "reborn-copy");
      await isRefused(page, "Send");
      await button(page, "Purge").click();
      await sees(dialog(page), "A purge cannot be undone");
      await field(page, "Type the topic's name to confirm").fill("reborn");
      await isRefused(page, "Purge");
      await button(page, "Delete").click();
      await field(page, "Type its name to confirm").fill("reborn");
      await isRefused(page, "Delete topic");
    });
    expect([await site().values("reborn"), await site().ends("reborn-copy")]).toEqual([["new"], [1]]);
  });

  test("what was confirmed: Send waits for a typed search, and Purge starts with the list's partition", async () => {
    await site().createTopic("narrowed", 2, [{ value: "a", partition: 1 }]);
    await open("/topics/narrowed?partition=1", async (page) => {
      await field(page, "Find").fill("a");
      await page.getByRole("button", { name: "Send to topic", disabled: true }).waitFor();
      await button(page, "Search").click();
      await page.getByRole("button", { name: "Send to topic", disabled: false }).waitFor();
      await button(page, "Purge").click();
      expect(await field(dialog(page), "Partition").inputValue()).toBe("1");
    });
  });

  test("a connector's further settings are saved, and a paused one that has failed can be resumed", async () => {
    worker().add("edited", { "connector.class": "example.FileSink", topic: "old" });
    worker().connectors.get("edited").status.connector.state = "PAUSED";
    worker().setTask("edited", { state: "FAILED", trace: "Disk full" });
    worker().plugins.push({ class: "other.FileSink", type: "sink" });
    await open("/connectors/edited", async (page) => {
      await button(page, "Edit").click();
      await field(page, "topic").waitFor();
      await field(page, "Further settings, as in a properties file").fill("topic=new");
      await submit(page, "Save");
      expect(worker().connectors.get("edited").info.config.topic).toBe("new");
      await button(page, "Resume").click();
      await submit(page, "Resume");
      await link(page, "Connectors").click();
      await rows(page, /^editedrunning/).waitFor();
      await button(page, "Create connector").click();
      await field(page, "Class").selectOption({ label: "FileSink (sink, other)" });
      await submit(page, "Cancel");
      worker().override = () => new Response("", { status: 503 });
      await rows(page, /^editedunknown/).waitFor();
      await sees(page, /it is from \d\d:\d\d:\d\d/);
    }).finally(() => {
      worker().override = null;
      worker().connectors.delete("edited");
    });
  });

  test("a schema that is registered again adds no version, and advice names the dialog's own box", async () => {
    await site().createTopic("twice", 1);
    await open("/registry", async (page) => {
      await button(page, "Register schema").click();
      await field(page, "Subject").fill("twice-value ");
      await field(page, "Schema").fill('"int"');
      await submit(page, "Register");
      await button(page, "New version").click();
      await submit(page, "Register");
      await sees(page, /twice-value has this schema already, with id \d+\. No version was added/);

      const body = JSON.stringify({ valueSchema: {}, format: "json", records: [{ value: 1 }] });
      const headers = { "content-type": "application/json" };
      await fetch(`${site().url}/api/v1/topics/twice/records`, { method: "POST", headers, body });
      await fetch(`${site().url}/subjects/twice-value`, { method: "DELETE" });
      await rows(region(page, "Versions"), "Deleted").waitFor();
      await button(page, "Delete subject").click();
      await field(page, "Type its name to confirm").fill("twice-value");
      await button(dialog(page), "Delete permanently").click();
      await sees(dialog(page), "To delete it anyway, tick “Do it anyway”.");
      await field(page, "Do it anyway").check();
      await submit(page, "Delete permanently");
    });
    expect(await (await fetch(`${site().url}/subjects?deleted=true`)).json()).not.toContain("twice-value");
  });

  test("on a phone, markers are not counted as records, and the drawer's timestamp takes one line", async () => {
    await site().createTopic("marked", 1);
    const producer = site().kafka.producer({ transactionalId: "marker" });
    await producer.connect();
    const transaction = await producer.transaction();
    await transaction.send({ topic: "marked", messages: [{ key: "k", value: "v" }] });
    await transaction.commit();
    await producer.disconnect();
    const use = async (page: Page): Promise<void> => {
      await sees(page, "· up to 2 records");
      expect(
        (
          await dialog(page)
            .getByText(/^\d{4}-\d\d-\d\d /)
            .boundingBox()
        )?.height,
      ).toBeLessThan(30);
    };
    await open("/topics/marked?record=0-0", use, PHONE);
  });
}

/** On a node with SASL and ACLs, where the user `admin` has a password of PLAIN. */
export function accountJobs(site: () => Site, asAdmin: object): void {
  test("users and ACLs are created as they were meant, with warnings, and on a phone", async () => {
    const createUser = async (page: Page, name: string, mechanism = "SCRAM-SHA-512"): Promise<void> => {
      await field(dialog(page), "Name").fill(name);
      await field(dialog(page), "Password").fill("secret");
      await field(page, "Mechanism").selectOption(mechanism);
      await button(dialog(page), "Create").click();
    };
    const use = async (page: Page): Promise<void> => {
      await button(page, "Create ACL").click();
      await field(page, "Principal").fill("user:shop-of-a-long-name ");
      await field(page, "Operation").selectOption("DESCRIBE_CONFIGS");
      await field(page, "Resource name").fill("shop.*");
      await field(page, "Pattern").selectOption("PREFIXED");
      await button(dialog(page), "Create").click();
      await sees(dialog(page), 'Use the prefix "shop."');
      await field(page, "Resource name").fill("shop.");
      await submit(page, "Create");
      await button(rows(page, "User:shop-of"), "Delete").waitFor();
      expect(await page.locator(".scroll").evaluate((each) => each.scrollWidth - each.clientWidth)).toBe(0);

      await page.goto("/users");
      await button(page, "Create user").click();
      await createUser(page, "shop-of-a-long-name");
      await sees(dialog(page), /has 1 ACL already.*tick “Do it anyway”/);
      await createUser(page, "admin ");
      await sees(dialog(page), /admin.*tick “Do it anyway”/);
      await field(page, "Do it anyway").check();
      await submit(page, "Create");
      await button(page, "Create user").click();
      await createUser(page, "admin", "SCRAM-SHA-256");
      await sees(dialog(page), "User admin exists already.");
      await submit(page, "Cancel");
      await button(rows(page, "admin"), "Delete").click();
      await sees(dialog(page), "You are signed in as this user.");
    };
    await withPage(`${site().url}/acls`, use, { ...asAdmin, ...PHONE });
    const any = { resourceType: 1, resourcePatternType: 1, operation: 1, permissionType: 1 };
    const { resources } = await site().admin.describeAcls({ ...any, principal: "User:shop-of-a-long-name" });
    expect(resources).toMatchObject([{ resourceName: "shop." }]);
  });
}
