/** A state directory goes from a release since 0.8 to this version, and back to the last release. */
import { expect, test } from "bun:test";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import * as current from "../../src/streams/index.ts";
import {
  checkOut,
  hasCommit,
  RELEASE_0_8,
  RELEASE_1_0_RC_2,
  RELEASE_1_0_RC_3,
  releasesSince,
} from "../../tests/harness/releases.ts";
import { counting, keys } from "../../tests/integration/streams/deploys.ts";
import { application, broker, place, reaches, useBroker } from "../../tests/integration/streams/support.ts";

useBroker();

const eachRelease = test.skipIf(!hasCommit(RELEASE_0_8)).each(releasesSince(RELEASE_0_8));

eachRelease("a store of %s opens and migrates without its changelog", async (_version, commit) => {
  const directory = join(place.path, commit);
  mkdirSync(directory);
  const isLast = [RELEASE_1_0_RC_2, RELEASE_1_0_RC_3].includes(commit);
  // The last releases need their own version of RocksDB.
  await checkOut(commit, directory, isLast);
  const previous = await import(join(directory, "src/streams/index.ts"));
  const app = await application(counting(), { in: 1, out: 1 });
  const names = Array.from({ length: 300 }, (_, n) => `k${n}`);
  let count = 0;
  const countOnce = async (library, isLarge = true) => {
    const builder = new library.StreamsBuilder();
    counting()(builder, app.name);
    const config = {
      "application.id": app.id,
      "bootstrap.servers": broker.brokers.join(),
      "state.dir": place.path,
      "processing.guarantee": "exactly_once_v2",
      ...(isLarge && { "odradek.lmdb.max.bytes": 0 }),
    };
    const restored = [];
    const options = { logger: { info() {}, warn() {} }, onRestore: (progress) => restored.push(progress.restored) };
    const instance = new library.Streams(builder.build(), config, options);
    await instance.start();
    await app.seed("in", keys(...names));
    count++;
    await reaches(() => app.table("out"), Object.fromEntries(names.map((key) => [key, `${count}`])));
    await instance.close();
    const files = readdirSync(join(place.path, app.id, "instance-0", "0_0")).filter((name) => name.endsWith("db"));
    return [restored.at(-1), ...files.sort()];
  };
  expect(await countOnce(previous, false)).toEqual([0, "counts.mdb"]);
  for (const library of isLast ? [previous, current, previous, current] : [current, current])
    expect(await countOnce(library)).toEqual([0, "counts.rdb"]);
});
