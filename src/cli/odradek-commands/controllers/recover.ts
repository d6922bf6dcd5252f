/** `controllers recover`: makes a stopped controller the only voter of a quorum that has lost its majority. */

import { counted } from "../../../../base/text.ts";
import { readMetaProperties } from "../../../broker/identity/meta-properties.ts";
import {
  areOfTwoQuorums,
  readStoredMetadata,
  type StoredMetadata,
} from "../../../broker/identity/repair/metadata-files.ts";
import { executeRecovery, planRecovery, type RecoveryPlan } from "../../../broker/identity/repair/quorum-recovery.ts";
import { compareSnapshots } from "../../../broker/raft/driver/snapshot.ts";
import { formatAddress } from "../../../client/errors.ts";
import { probe } from "../../../client/network/probe.ts";
import type { ToolContext } from "../../frame/context.ts";
import { keepingOwner } from "../../frame/file-owner.ts";
import { CommandFailed, type Tool, ToolError, tool } from "../../frame/tool.ts";
import { listed, PLAN_ONLY, readingFiles, readNodeSettings, repairOptions, whileLocked } from "./node-files.ts";

export const recover: Tool = tool({
  summary: "Make this stopped controller the only voter of a quorum that has lost its majority.",
  options: {
    ...repairOptions,
    "keep-replicas": {
      value: "id,...",
      help: "Brokers whose partitions have survived. They stay in the ISRs, with the further nodes of their machines.",
    },
    compare: {
      value: "directory,...",
      help: "The metadata directories of other surviving controllers, or copies. Fails if one has later metadata.",
    },
  },
  async run(options, context) {
    const { ports } = context.io;
    const config = readNodeSettings(context, options.config);
    const kept = nodeIds(options["keep-replicas"]);
    await whileLocked(context, config, async () => {
      const plan = readingFiles(() => planRecovery(ports, config, kept));
      const unknown = kept.find(
        (id) => ![...plan.stored.image.brokers.values(), ...plan.otherVoters].some((node) => node.id === id),
      );
      if (unknown !== undefined)
        throw new ToolError(`--keep-replicas names ${unknown}, which is neither a broker nor another voter.`);
      context.print(planLines(plan).join("\n"));
      for (const directory of options.compare?.split(",") ?? []) compare(context, plan, context.path(directory));
      if (!options.execute) return context.print(PLAN_ONLY);
      await refuseRunningNodes(context, plan);
      await context.io.flush();
      const copy = await keepingOwner(
        [plan.directory],
        (text) => context.warn(text),
        () => executeRecovery(ports, plan),
      );
      context.print(`Recovered. The former metadata log is kept in ${copy}.`);
      context.print(
        `Start node ${config.nodeId} and the brokers. Then run odradek controllers replace on each other controller ` +
          "before you start it, with --discard-metadata if it still has its disk.",
      );
      if (config.values.get("odradek.certificates.dir")?.value) {
        context.print("For a machine that is lost, run odradek invite --replace ID instead.");
      }
    });
  },
});

function nodeIds(text: string | undefined): number[] {
  const words = text?.split(",") ?? [];
  const invalid = words.find((word) => !/^\d{1,10}$/.test(word));
  if (invalid !== undefined) throw new ToolError(`'${invalid}' is not a node id.`);
  return words.map(Number);
}

function position({ end, image }: StoredMetadata): string {
  const time = new Date(Math.max(0, image.provenance.timestampMs)).toISOString();
  return `epoch ${end.epoch}, offset ${end.offset}, last changed ${time}, with ${counted(image.topicsById.size, "topic")}`;
}

function planLines({ stored, survivor, otherVoters, lostBrokers, endangered, directory }: RecoveryPlan): string[] {
  const { id } = survivor;
  const others = otherVoters.length === 0 ? "" : `, in place of ${listed([id, ...otherVoters.map((each) => each.id)])}`;
  const missing = stored.committedOffset - stored.end.offset;
  return [
    `The metadata of node ${id} ends at ${position(stored)}.`,
    "If other controllers have kept their disks, the best one has the highest epoch, and then the highest offset.",
    "That does not hold for controllers that have started empty since: they may have formed a quorum of their own.",
    "Plan:",
    `- Keep a copy of the metadata log in ${directory}.`,
    `- Make node ${id} the only voter${others}.`,
    stored.voters === null && "- Make the quorum dynamic (kraft.version 1), for good. No settings need to change.",
    lostBrokers.length > 0 &&
      `- Take brokers ${listed(lostBrokers)} out of the ISRs. Name those whose partitions have survived in --keep-replicas.`,
    "What may be lost:",
    "- Later changes that only the other controllers had: topics, settings, ACLs, users, reassignments and ISRs.",
    "- The records of such topics stay on the brokers, in directories that end in -stray.",
    "- If a replica left an ISR later, it may be elected, and the records that it lacks are lost.",
    missing > 0 && `- This log is corrupt or incomplete: it lacks ${counted(missing, "committed record")}.`,
    endangered.length > 0 &&
      `- No other broker has an in-sync replica of ${listed(endangered)}. Without the disks of ${listed(lostBrokers)}, ` +
        "elect their leaders with kafka-leader-election.sh --election-type unclean, before any empty broker starts. " +
        "Those with one replica start empty.",
  ].filter((line) => line !== false);
}

function compare(context: ToolContext, plan: RecoveryPlan, directory: string): void {
  const { disk } = context.io.ports;
  const [own, other] = [plan.directory, directory].map((path) => readingFiles(() => readMetaProperties(disk, path)));
  if (other == null || other.clusterId !== own?.clusterId) {
    throw new CommandFailed(`${directory} is not a directory of cluster ${own?.clusterId}: see its meta.properties.`);
  }
  const stored = readingFiles(() => readStoredMetadata(disk, directory));
  context.print(`The metadata of node ${other.nodeId} ends at ${position(stored)}.`);
  if (areOfTwoQuorums(stored, plan.stored)) {
    throw new CommandFailed(
      `Nodes ${plan.survivor.id} and ${other.nodeId} have the metadata of different quorums, so epochs and offsets ` +
        "cannot be compared. Run this command on the one that has your topics, and leave the other out of --compare.",
    );
  }
  if (compareSnapshots(stored.end, plan.stored.end) <= 0) return;
  throw new CommandFailed(`Node ${other.nodeId} has later metadata. Run this command there.`);
}

/**
 * A running majority would go on as a second quorum. A running broker would delete the partitions of the topics that
 * the recovered metadata lacks; at startup it keeps them.
 */
async function refuseRunningNodes({ io }: ToolContext, { stored, survivor, otherVoters }: RecoveryPlan): Promise<void> {
  const brokers = [...stored.image.brokers.values()].filter(({ id }) => id !== survivor.id);
  const nodes = [...otherVoters, ...brokers].flatMap(({ id, endpoints }) =>
    [...endpoints.values()].slice(0, 1).map(({ host, port }) => ({ id, address: { host, port } })),
  );
  const results = await Promise.all(nodes.map(({ address }) => probe(io.ports.net, io.ports.clock, address)));
  const running = nodes.filter((_, n) => results[n] === "listening");
  if (running.length === 0) return;
  const each = running.map(({ id, address }) => `node ${id} at ${formatAddress(address)}`);
  throw new CommandFailed(`Stop all nodes first. These accept connections: ${listed(each)}. Nothing was changed.`);
}
