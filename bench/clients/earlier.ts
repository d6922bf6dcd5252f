/** `npm run bench -- client COMMIT`: the client's CPU time for a record under Node, beside that of an earlier commit. */
import { join } from "node:path";
import { createTopic } from "../../src/client/admin/topics.ts";
import { temporary } from "../../tests/harness/place.ts";
import { checkOut } from "../../tests/harness/releases.ts";
import { connect } from "../mirror.ts";
import { startOurs } from "../subject.ts";
import { median, PARTITIONS, RECORDS, runWorker } from "./main.ts";

const ROUNDS = 7;
const PHASES = ["produce", "consume"] as const;

export async function compareClientWith(commit: string): Promise<void> {
  const folder = temporary("client-bench");
  const broker = await startOurs("page cache");
  const client = await connect(broker);
  try {
    await checkOut(commit, folder.path, true);
    const bundles = { [commit]: folder.path, now: join(import.meta.dir, "../..") };
    for (const [name, checkout] of Object.entries(bundles)) {
      const entrypoints = [join(checkout, "src/lib/client.ts")];
      const options = { target: "node", format: "cjs", packages: "external" } as const;
      await Bun.build({ entrypoints, outdir: folder.path, naming: `${name}.cjs`, ...options });
    }
    const times = new Map<string, number[]>();
    for (let round = 0; round < ROUNDS; round++) {
      for (const name of round % 2 === 0 ? [commit, "now"] : ["now", commit]) {
        const topic = `${name}-${round}`;
        const layout = { numPartitions: PARTITIONS, replicationFactor: 1, assignments: [], configs: [] };
        await createTopic(client, { name: topic, ...layout });
        for (const phase of PHASES) {
          const words = ["odradek", join(folder.path, `${name}.cjs`), broker.bootstrap, topic, `${RECORDS}`, phase];
          times.getOrInsert(`${phase} ${name}`, []).push((await runWorker("node", words)).cpu);
        }
      }
    }
    for (const phase of PHASES) {
      const [before = [], now = []] = [commit, "now"].map((name) => times.get(`${phase} ${name}`));
      const ratios = now.map((time, round) => time / (before[round] as number));
      const [least, most] = [Math.min(...ratios).toFixed(2), Math.max(...ratios).toFixed(2)];
      console.log(
        `${phase}: ${median(now).toFixed(2)} µs of CPU for a record, and ${median(before).toFixed(2)} at ${commit}. ` +
          `Ratio ${median(ratios).toFixed(2)} (${least} to ${most} in ${ROUNDS} rounds).`,
      );
    }
  } finally {
    client.close();
    await broker.dispose();
    folder.remove();
  }
}
