/** Scaling out, on Odradek and on Apache Kafka. */
import { expect, test } from "bun:test";
import { counting, keys } from "./deploys.ts";
import { application, place, reaches } from "./support.ts";

export function testScaling(cluster) {
  test.each(["streams", "classic"])(
    "in a %s group, one instance grows to three, and no moved task has to restore",
    async (protocol) => {
      const config = { "group.protocol": protocol, "heartbeat.interval.ms": 200, "acceptable.recovery.lag": 0 };
      const app = await application(counting(), { in: 6, out: 1 }, config, cluster());
      const names = Array.from({ length: 600 }, (_, n) => `k${n}`);
      const countTo = async (count) => {
        await app.seed("in", keys(...names));
        await reaches(() => app.table("out"), Object.fromEntries(names.map((key) => [key, `${count}`])));
      };
      const start = (n) => app.start({ "state.dir": `${place.path}/${n}` });
      const all = [await start(0)];
      await countTo(1);
      all.push(...(await Promise.all([start(1), start(2)])));
      const counts = () => all.map((each) => [each.metrics().tasks.length, each.metrics().standbyTasks.length]);
      await reaches(counts, Array(3).fill([2, 0]));
      expect(app.restores.filter((count) => count > 0)).toEqual([]);
      await countTo(2);
      expect([...app.errors, ...app.log.filter((line) => line.includes("fenced"))]).toEqual([]);
    },
  );
}
