import { expect, test } from "bun:test";
import { HIGH_WATERMARKS_FILE, replaceFile } from "../files/checkpoint.ts";
import { CORRUPT_JOURNAL_FILE } from "../files/own-files.ts";
import { finish, fixture } from "../testing/log-fixture.ts";
import { logsOfCorruptJournal } from "./corrupt-journal.ts";

test.each([
  ["the logs have been copied again", "0\n+0\n", false],
  ["Apache Kafka has loaded the logs", "0\n0\n", true],
])("a corrupt journal whose tokens are gone because %s", async (_, checkpoint, isKept) => {
  const { disk, clock, options } = fixture();
  const store = (name, text) => finish(clock, replaceFile(disk, `/logs/${name}`, text));
  disk.makeDirectory("/logs");
  await store(CORRUPT_JOURNAL_FILE, "orders-0/odradek.journal.00.deleted\n");
  await store(`${CORRUPT_JOURNAL_FILE}.1.0`, "records");
  const journals = () => disk.list("/logs").filter(({ name }) => name.startsWith(CORRUPT_JOURNAL_FILE));
  const kept = isKept ? [{ name: expect.stringContaining(".1.0") }] : [];
  for (const text of [checkpoint, "0\n+0\n"]) {
    await store(HIGH_WATERMARKS_FILE, text);
    expect(logsOfCorruptJournal({ ...options, path: "/logs" }).size).toBe(0);
    expect(journals()).toMatchObject(kept);
  }

  // The repair of a later corrupt journal deletes only that one.
  await store(CORRUPT_JOURNAL_FILE, "payments-0/odradek.journal.01.deleted\n");
  await store(`${CORRUPT_JOURNAL_FILE}.2.0`, "records");
  logsOfCorruptJournal({ ...options, path: "/logs" });
  expect(journals()).toMatchObject(kept);
});
