/** Curator's and kazoo's recipes on three of ZooKeeper's servers and of ours. The leader is killed while they run. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { java } from "../../../tests/harness/java.ts";
import { available, cache, jars } from "../../../tests/harness/place.ts";
import { commands, JARS, startEnsemble } from "./servers.ts";

const hasCurator = available("Curator's jars", jars(JARS) !== null);
const hasKazoo = available("Python clients", existsSync(join(cache, "python/.complete")));

const LOCKED = { lostIncrements: 0, overlaps: 0, lostSessions: 0, leaderKept: true, terms: 3 };
const kinds = hasCurator ? ["apache", "odradek"] : ["odradek"];

describe.skipIf(!hasCurator && !hasKazoo).each(kinds)("three servers of %s", (kind) => {
  let ensemble = null;
  beforeAll(async () => {
    ensemble = await startEnsemble(commands[kind](), 3);
  }, 150_000);
  afterAll(() => ensemble?.dispose());

  async function runWhileLeaderIsKilled(command, expected = LOCKED) {
    const { servers } = ensemble;
    const hosts = servers.map(({ port }) => `127.0.0.1:${port}`).join(",");
    const child = Bun.spawn([...command, hosts], { stdin: "pipe", stdout: "pipe", stderr: "pipe", timeout: 150_000 });
    let output = "";
    let leader = null;
    for await (const chunk of child.stdout) {
      output += Buffer.from(chunk);
      if (output !== "running\n") continue;
      leader = servers[(await Promise.all(servers.map((server) => server.mode()))).indexOf("leader")];
      await leader.kill();
      child.stdin.write("killed\n");
      child.stdin.end();
    }
    // Before the checks, because the next test needs all three servers even if this one fails.
    leader?.start();
    expect(await child.exited, await child.stderr.text()).toBe(0);
    const result = JSON.parse(output.split("\n")[1]);
    expect(result).toEqual(expected);
    expect(await leader.mode()).toBe("follower");
  }

  test.skipIf(!hasCurator)(
    "Curator's cache, group members and service discovery",
    () =>
      runWhileLeaderIsKilled(java(join(import.meta.dir, "Caches.java"), { set: JARS }), [
        "[host=a, user=b] [x, y, z] [x, y, z]",
        "[host=c, user=b] [x, y, z] [x, y, z]",
        "[host=c] [w, x, y] [w, x, y]",
      ]),
    300_000,
  );

  test.skipIf(!hasCurator)(
    "Curator's lock and leader latch",
    () => runWhileLeaderIsKilled(java(join(import.meta.dir, "Recipes.java"), { set: JARS })),
    300_000,
  );

  test.skipIf(!hasKazoo)(
    "kazoo",
    () => runWhileLeaderIsKilled([join(cache, "python/bin/python"), join(import.meta.dir, "recipes.py")]),
    300_000,
  );
});
