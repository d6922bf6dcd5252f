import { expect, test } from "bun:test";
import { join } from "node:path";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { alterConfigs } from "../../../src/client/admin/configs.ts";
import { deleteOffsets } from "../../../src/client/admin/groups.ts";
import { deleteCredential } from "../../../src/client/admin/scram.ts";
import { startBroker } from "../../../src/test-broker/kit/index.ts";
import { temporary } from "../../../tests/harness/place.ts";
import { connect, recordOf, write } from "../../../tests/harness/topics.ts";
import { OPEN_ACCESS } from "./access.ts";
import { ENTRY_KINDS, KEYS_TOPIC, Ledger, RECORDS_TOPIC, SETTING } from "./ledger.ts";
import { readBack } from "./read-back.ts";

test("a cluster holds its ledger, and any change behind the ledger's back is found", async () => {
  await using broker = await startBroker();
  using cleanup = new DisposableStack();
  const file = join(cleanup.adopt(temporary("ledger"), (each) => each.remove()).path, "ledger.json");
  const bootstrap = broker.bootstrapServers;
  const client = cleanup.adopt(await connect(bootstrap), (each) => each.close());
  const command = async ([name, ...args]) =>
    expect(await runCommand(name, [...args, "--bootstrap-server", bootstrap])).toMatchObject({ exitCode: 0 });
  const site = {
    client,
    bootstrap,
    access: OPEN_ACCESS,
    registryUrl: broker.schemaRegistryUrl,
    replicas: 1,
    hasAcls: false,
    command,
  };
  for (const _ of [1, 2, 3]) await new Ledger(file).addRound(site);
  const { entries } = new Ledger(file);
  const kinds = ENTRY_KINDS.filter((kind) => kind !== "acls");
  expect(kinds.filter((kind) => Object.keys(entries[kind]).length === 0)).toEqual([]);
  expect(await readBack(site, entries, kinds)).toEqual([]);

  await write(client, RECORDS_TOPIC, ["again"]);
  await write(client, KEYS_TOPIC, [
    recordOf(
      "stale",
      Object.keys(entries.keys).find((key) => key.startsWith("0.")),
    ),
  ]);
  await deleteOffsets(client, "kept-1", [{ topic: RECORDS_TOPIC, partition: 1 }]);
  await alterConfigs(client, "topic", "kept-topic-3", [[SETTING, null]]);
  await deleteCredential(client, "kept-3", "SCRAM-SHA-256");
  await command(["configs", "--alter", "--user", "kept-1", "--add-config", "producer_byte_rate=1"]);
  await fetch(`${site.registryUrl}/subjects/kept-value/versions/1`, { method: "DELETE" });
  await fetch(`${site.registryUrl}/subjects/kept-value/versions/1?permanent=true`, { method: "DELETE" });
  const found = await readBack(site, entries, kinds, 2_000);
  expect(found.map((line) => line.split(",")[0])).toEqual(kinds);
}, 200_000);
