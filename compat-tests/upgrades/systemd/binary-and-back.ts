/** Types docs/upgrade.md for the binary. It runs in namespaces of its own, with the directory of `prepareBinaries`. */
import assert from "node:assert/strict";
import { version } from "../../../package.json";
import {
  blocksOf,
  check,
  enter,
  eventually,
  kafka1,
  machines,
  onMachines,
  sectionOf,
} from "../../../tests/docs/production-cluster/site.ts";
import { fillBudget } from "./full-budget.ts";
import { startLoad } from "./load.ts";
import { buildUsedCluster, checkJournal, expectReleases, expectWell, storedState } from "./used-cluster.ts";
import { startWaitingSink } from "./waiting-sink.ts";

const LIFETIME_S = 1_200;
const OLD = "1.0.0-rc.1";
const [, replaceBinary] = blocksOf(sectionOf("upgrade", "Upgrade"), "sh");

async function upgradeAndGoBack(): Promise<void> {
  for (const machine of machines) await enter(machine, "install /opt/node/bin/odradek-released /usr/local/bin/odradek");
  const user = await buildUsedCluster();
  process.chdir(process.argv[2]);
  using load = startLoad(user);
  await using sink = await startWaitingSink();
  await load.untilProgress();
  using budget = await fillBudget();
  const before = await storedState(user);

  async function changeTo(binary: string, release: string): Promise<void> {
    for (const machine of machines) {
      await enter(machine, `cp /opt/node/bin/${binary} odradek`);
      await enter(machine, replaceBinary);
      await load.untilProgress();
    }
    await enter(kafka1, "systemctl restart odradek-connect");
    await load.restartConsumer();
    await load.untilProgress();
    await check(`the nodes of ${release}`, () => expectReleases(kafka1, [release, release, release]));
    await check(`the state under ${release}`, async () => assert.deepEqual(await storedState(user), before));
    await check(`the budget under ${release}`, budget.expectFullAndUnread);
  }

  await changeTo("odradek-current", version);
  await check("the paused sink's finding", () => eventually(kafka1, "odradek status --json", /"sink-paused"/));
  await sink.update(5);
  await sink.accept(1);
  // Rows 2 and 4 are not written again, and row 5 is behind the rejected row 3.
  await sink.untilWritten([2, 4, 1]);
  await budget.readSomeAndFillAgain();
  await check("the sink's pause", async () => assert.deepEqual(await sink.written(), [2, 4, 1]));

  await changeTo("odradek-released", OLD);
  // As the manual warns, the earlier release writes all rows after the rejected one, and so repeats row 4.
  await sink.untilWritten([2, 4, 1, 4, 5]);
  await sink.accept(3);
  await sink.untilWritten([2, 4, 1, 4, 5, 3]);
  await check("the sink's table", sink.expectEqualTables);
  await check("the backlog", budget.removeAndVerify);
  await check("status after going back", () => expectWell(kafka1, [OLD, OLD, OLD]));
  await check("the records", load.stopAndVerify);
  for (const machine of machines) await check(`the journal of ${machine.name}`, () => checkJournal(machine));
  await enter(kafka1, "systemctl stop odradek-connect");
}

await onMachines(process.argv[2], upgradeAndGoBack, LIFETIME_S);
