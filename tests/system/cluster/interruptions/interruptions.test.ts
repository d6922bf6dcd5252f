/** Short interruptions of the network, of a node and of the name server, with real processes. Needs root. */
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { isLong } from "../../../../base/testing/long.ts";
import { mayHaveOwnNetwork, runInOwnNetwork } from "../../../harness/own-network.ts";
import { available, cache } from "../../../harness/place.ts";

const mayRun = mayHaveOwnNetwork();
const hasLibrdkafka = available("Python with confluent-kafka", existsSync(join(cache, "python/bin/python")));

test.skipIf(!mayRun || !hasLibrdkafka)(
  "cuts and pauses of up to 5 s lose no record, with acks=1 or acks=all",
  async () => {
    const results = await runInOwnNetwork(join(import.meta.dir, "short-cuts.ts"), [isLong ? "30" : "3"]);
    console.log(JSON.stringify(results));
    expect(results).toMatchObject({ one: { lost: 0, failed: [] }, all: { lost: 0, failed: [] } });
  },
  900_000,
);

test.skipIf(!mayRun)("a failover needs no name server, and a changed address is followed", async () => {
  const results = await runInOwnNetwork(join(import.meta.dir, "silent-dns.ts"));
  console.log(JSON.stringify(results));
  expect(results.values).toEqual(Array(3).fill(["without DNS", "after the move"]));
});
