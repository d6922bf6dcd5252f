import { expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { BROKER_ORDER, mayImport, STORAGE_ORDER, TIERS } from "./tiers.ts";

const entriesOf = (folder: string): string[] => readdirSync(folder).map((name) => `${folder}/${name}`);

test("every entry of src/, src/broker/ and storage/ has a place in the order", () => {
  const tiers = TIERS.flat().filter((folder) => folder.startsWith("src/"));
  expect(entriesOf("src").sort()).toEqual(tiers.sort());
  expect(entriesOf("src/broker").sort()).toEqual(BROKER_ORDER.flat().sort());
  expect(entriesOf("storage").sort()).toEqual([...STORAGE_ORDER.flat(), "storage/testing"].sort());
});

test.each([
  ["src/client/client.ts", "src/common/json/reader.ts", true],
  ["src/common/json/reader.ts", "src/client/client.ts", false],
  ["src/client/client.ts", "storage/log/log.ts", false],
  ["src/broker/apis/00-produce.ts", "src/services/registry/store.ts", false],
  ["src/services/http/listener.ts", "src/node/broker.ts", false],
  ["src/services/http/listener.ts", "src/services/search/search.ts", true],
  ["src/broker/apis/00-produce.ts", "src/broker/partition/replica.ts", true],
  ["src/broker/partition/replica.ts", "src/broker/apis/00-produce.ts", false],
  ["src/broker/txn/end.ts", "src/broker/share/persister.ts", false],
  ["src/streams/index.ts", "src/broker/config/table.ts", false],
  ["src/connect/worker/worker.ts", "src/streams/index.ts", false],
  ["src/connect/api/index.ts", "src/client/client.ts", false],
  ["storage/log/log.ts", "src/common/json/reader.ts", false],
  ["storage/log/log.ts", "storage/segment/segment.ts", true],
  ["storage/segment/segment.ts", "storage/log/log.ts", false],
  ["storage/log/log.ts", "storage/log-dir/log-dir.ts", false],
  ["src/unknown/file.ts", "base/assert.ts", false],
])("%s imports %s: %p", (file, target, isAllowed) => {
  expect(mayImport(file, target)).toBe(isAllowed);
});

test("the tables of ARCHITECTURE.md have every tier and every folder of a tier, in the order of the imports", () => {
  const cells = Array.from(readFileSync("ARCHITECTURE.md", "utf8").matchAll(/^\| (`.*?`) +\|/gm), ([, cell]) => cell);
  const listed = cells.flatMap((cell) => cell.replaceAll(/`|\/(?=`)/g, "").split(", "));
  for (const order of [TIERS, BROKER_ORDER]) {
    const rowOf = (path: string): number =>
      order.findIndex((row) => row.some((each) => `${path}/`.startsWith(`${each}/`)));
    const rows = listed.map(rowOf).filter((row) => row >= 0);
    expect([...new Set(rows)]).toEqual([...order.keys()]);
    expect(rows).toEqual(rows.toSorted((left, right) => left - right));
  }
  const folders = ["src/common", "src/broker", "src/services"]
    .flatMap(entriesOf)
    .filter((path) => !path.endsWith(".ts"));
  expect(folders.filter((folder) => !listed.includes(folder))).toEqual([]);
});

test("no command imports the list of commands, which would tie them all into one import circle", () => {
  const importers = [...new Bun.Glob("src/cli/**/*.ts").scanSync()].filter(
    (file) => !file.endsWith(".test.ts") && /"\.[./]*command-list\.ts"/.test(readFileSync(file, "utf8")),
  );
  expect(importers).toEqual(["src/cli/run-command.ts"]);
});
