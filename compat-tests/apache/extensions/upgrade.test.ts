/** The copies of own topic settings in a rolling upgrade from release 0.8, and on the way back. */
import { expect, test } from "bun:test";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { startCluster } from "../../../tests/harness/cluster.ts";
import { odradekProgram } from "../../../tests/harness/launch.ts";
import { apacheAvailable, temporary } from "../../../tests/harness/place.ts";
import { checkOut, hasCommit, RELEASE_0_8 } from "../../../tests/harness/releases.ts";
import { write } from "../../../tests/harness/topics.ts";
import { until } from "../../../tests/harness/wait.ts";
import { imageIn } from "./inventory.ts";
import { clientOf, command, hurried, nextSnapshot } from "./round-trip.ts";

const SETTING = "confluent.value.schema.validation";

async function replace(node, kind, program, release) {
  await nextSnapshot(node);
  await node.stop();
  await node.start(kind, program, release);
}

test.skipIf(!apacheAvailable() || !hasCommit(RELEASE_0_8))(
  "a setting that was lost under 0.8 is reported and returns, and one that 0.8 deletes stays deleted",
  async () => {
    const { path, remove } = temporary("release");
    using _ = { [Symbol.dispose]: remove };
    const old = await checkOut(RELEASE_0_8, path);
    await using cluster = await startCluster({
      nodes: { controllers: 1, brokers: 2 },
      late: [1, 2, 3],
      settings: hurried,
    });
    await Promise.all(cluster.nodes.map((node) => node.start("odradek", old)));
    const [controller, intact, leader] = cluster.nodes;
    using client = await clientOf(cluster);
    const topics = ["kept", "relaxed"];
    for (const topic of topics)
      await command(intact, `topics --create --topic ${topic} --replica-assignment 3 --config ${SETTING}=true`);
    const outcomeOf = (topic) =>
      write(client, topic, ["no schema"]).then(
        () => "accepted",
        ({ error }) => error,
      );
    const outcomes = () => Promise.all(topics.map(outcomeOf));
    const report = async (name) =>
      (await runCommand(name, ["--bootstrap-server", intact.bootstrap])).stdout.replace(/\s+/g, " ");
    const reported = (name, holds) => until(() => report(name), { holds, intervalMs: 500 });

    await replace(leader, "apache");
    for (const node of [leader, intact]) await replace(node, "odradek", odradekProgram);
    expect(await outcomes()).toEqual(["accepted", "accepted"]);
    for (const name of ["status", "doctor"]) {
      expect(await reported(name, (text) => text.includes("missing on node 3"))).toContain(`${SETTING}=true of kept`);
    }

    await replace(controller, "odradek", odradekProgram);
    await until(outcomes, { holds: (all) => all.every((each) => each === "INVALID_RECORD"), intervalMs: 200 });
    await reported("status", (text) => text !== "" && !/missing on|differ from/.test(text));

    for (const node of [controller, leader]) await replace(node, "odradek", old);
    expect(await outcomes()).toEqual(["INVALID_RECORD", "INVALID_RECORD"]);
    await command(intact, `configs --alter --topic relaxed --delete-config ${SETTING}`);
    await until(async () => (await outcomeOf("relaxed")) === "accepted", 200);
    await replace(leader, "odradek", odradekProgram);
    expect(await outcomes()).toEqual(["INVALID_RECORD", "accepted"]);

    await replace(controller, "odradek", odradekProgram);
    await replace(controller, "apache", undefined, "4.3.1");
    await replace(leader, "apache", undefined, "4.3.1");
    for (const node of [controller, leader]) await replace(node, "odradek", odradekProgram);
    expect(await outcomes()).toEqual(["INVALID_RECORD", "accepted"]);
    const configsOf = ({ directory }) => new Map(imageIn(directory).configs);
    await until(() => cluster.nodes.every((node) => Bun.deepEquals(configsOf(node), configsOf(intact))), 200);
  },
  600_000,
);

test.skipIf(!apacheAvailable()).each(["4.0.1", "4.2.0"])(
  "Apache Kafka %s accepts the copies and the canary",
  async (release) => {
    await using cluster = await startCluster({ nodes: 1, features: "4.0", settings: hurried });
    const node = cluster.node(1);
    await command(node, `topics --create --topic kept --config ${SETTING}=true`);
    await replace(node, "apache", undefined, release);
    // Enabling ELR makes the controller go through the settings of every broker id.
    await command(node, "features upgrade --feature eligible.leader.replicas.version=1");
    expect(node.process.output()).not.toMatch(/Encountered .*fault/);
    await replace(node, "odradek");
    using client = await clientOf(node);
    expect(await write(client, "kept", ["no schema"]).catch(({ error }) => error)).toBe("INVALID_RECORD");
  },
  600_000,
);
