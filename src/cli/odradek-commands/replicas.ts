/** `odradek replicas`: compares the replicas of a compacted topic, has one copied again, or gives up missing ones. */
import { sleep } from "../../../base/sleep.ts";
import { counted } from "../../../base/text.ts";
import { CopyReplica } from "../../../protocol/own/messages/copy-replica.ts";
import { describeConfigs } from "../../client/admin/configs.ts";
import { type PartitionDescription, type TopicDescription, topicMetadata } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { check } from "../../client/errors.ts";
import { selfReportOf } from "../../services/doctor/event-loop.ts";
import { isRequestFailure } from "../../services/doctor/finding.ts";
import {
  differingKeys,
  type KeyDifference,
  type ReplicaKeys,
  readKeys,
  stableOffset,
} from "../../services/doctor/replica-keys.ts";
import { parseIds } from "../frame/text.ts";
import { CommandFailed, connectionOptions, ToolError, type ToolGroup, tool } from "../frame/tool.ts";
import { giveUp } from "./give-up.ts";

const KEYS_SHOWN = 10;
const KEY_BYTES_SHOWN = 100;
const POLL_MS = 500;

const compare = tool({
  summary: "Exit with 0 only if all replicas of a compacted topic have the same value for each key.",
  options: {
    ...connectionOptions,
    topic: { value: "topic", required: true, help: "The compacted topic." },
    partition: { value: "number", help: "Default: all partitions." },
  },
  async run(options, context) {
    const index = options.partition === undefined ? undefined : oneId("partition", options.partition);
    const client = await context.connect(options);
    const topic = await describe(client, options.topic, index);
    const configs = (await describeConfigs(client, "topic", [topic.name])).get(topic.name) ?? [];
    if (!configs.some(({ name, value }) => name === "cleanup.policy" && value?.includes("compact"))) {
      throw new CommandFailed(`${topic.name} is not compacted.`);
    }
    let areEqual = true;
    for (const partition of topic.partitions) {
      const name = `${topic.name}-${partition.partitionIndex}`;
      const faults = await faultsOf(client, topic, partition);
      for (const fault of faults) context.print(`${name}: ${fault}`);
      if (faults.length === 0) context.print(`${name}: equal on broker ${partition.replicaNodes.join(", ")}`);
      areEqual &&= faults.length === 0;
    }
    return areEqual ? 0 : 1;
  },
});

async function faultsOf(
  client: Client,
  { name: topic, topicId }: TopicDescription,
  partition: PartitionDescription,
): Promise<string[]> {
  const { partitionIndex, leaderId, replicaNodes, isrNodes } = partition;
  if (leaderId < 0) return ["not compared, because it has no leader"];
  const read = async (id: number, endOffset: number): Promise<ReplicaKeys | string> => {
    if (!isrNodes.includes(id)) return `broker ${id} is not compared, because it is not in the ISR`;
    try {
      return await readKeys(client, id, { topic, topicId, partition: partitionIndex }, endOffset);
    } catch (failure) {
      if (!isRequestFailure(failure)) throw failure;
      return `broker ${id} is not compared: ${failure.message}`;
    }
  };
  const leader = await read(leaderId, 0);
  if (typeof leader === "string") return [leader];
  const faults: string[] = [];
  for (const id of replicaNodes.filter((each) => each !== leaderId)) {
    const follower = await read(id, leader.endOffset);
    if (typeof follower === "string") {
      faults.push(follower);
      continue;
    }
    const leaderEnd = await stableOffset(client, leaderId, { topic, partition: partitionIndex });
    if (follower.endOffset < leader.endOffset) faults.push(openTransaction(id, follower.endOffset));
    if (leaderEnd < follower.endOffset) faults.push(openTransaction(leaderId, leaderEnd));
    const keys = [...differingKeys(leader, follower)];
    const lines = keys.slice(0, KEYS_SHOWN).map((each) => `\n  ${describeKey(each, [leaderId, id])}`);
    if (keys.length > 0)
      faults.push(`brokers ${leaderId} and ${id} differ in ${counted(keys.length, "key")}${lines.join("")}`);
  }
  return faults;
}

const openTransaction = (id: number, offset: number): string =>
  `broker ${id} has an open transaction at offset ${offset}, which has ended on another replica`;

function describeKey({ key, offsets }: KeyDifference, brokers: readonly number[]): string {
  const text = JSON.stringify(new TextDecoder().decode(key.subarray(0, KEY_BYTES_SHOWN))).replace(/\p{C}/gu, "?");
  const values = offsets.map(
    (offset, n) => `${offset === null ? "no value" : `offset ${offset}`} on broker ${brokers[n]}`,
  );
  return `${text}: ${values.join(", ")}`;
}

const copy = tool({
  summary: "Have a broker copy its replica again from another one, and wait for that.",
  options: {
    ...connectionOptions,
    topic: { value: "topic", required: true, help: "The topic." },
    partition: { value: "number", required: true, help: "The partition." },
    broker: { value: "id", required: true, help: "The broker whose replica is replaced." },
  },
  async run(options, context) {
    const { topic } = options;
    const [partition, id] = [oneId("partition", options.partition), oneId("broker", options.broker)];
    const name = `${topic}-${partition}`;
    const client = await context.connect(options);
    const { replicaNodes = [] } = (await describe(client, topic, partition)).partitions[0] ?? {};
    if (!replicaNodes.includes(id))
      throw new CommandFailed(`${name} has replicas only on broker ${replicaNodes.join(", ")}.`);
    if (replicaNodes.length === 1) throw new CommandFailed(`Broker ${id} has the only replica of ${name}.`);
    if ((await selfReportOf(client, id))?.repairs === undefined) {
      throw new CommandFailed(`Broker ${id} cannot copy a replica again: that needs Odradek.`);
    }
    check(await client.send(id, CopyReplica, { topic, partition }));
    for (let shown = ""; ;) {
      await sleep(client.ports.clock, POLL_MS);
      const repair = (await selfReportOf(client, id))?.repairs?.find(
        (each) => each.topic === topic && each.partition === partition,
      );
      if (repair === undefined) throw new CommandFailed(`Broker ${id} has restarted, or no longer has ${name}.`);
      if (repair.state === "repaired") break;
      const line =
        repair.state === "copying" ? `Broker ${id} is copying ${name}.` : `Broker ${id} waits for ${repair.waitsFor}.`;
      if (line !== shown) context.print(line);
      shown = line;
    }
    context.print(`Broker ${id} has copied ${name} again.`);
  },
});

function oneId(flag: string, text: string): number {
  const [id = -1, ...others] = parseIds(flag, text);
  if (id < 0 || others.length > 0) throw new ToolError(`--${flag} expects one number from 0 on, but got '${text}'.`);
  return id;
}

async function describe(client: Client, name: string, index: number | undefined): Promise<TopicDescription> {
  const topic = (await topicMetadata(client, [name]))[0] as TopicDescription;
  const partitions = topic.partitions.filter(({ partitionIndex }) => partitionIndex === (index ?? partitionIndex));
  if (partitions.length === 0) throw new CommandFailed(`${name} has no partition ${index}.`);
  return { ...topic, partitions };
}

export const command: ToolGroup = {
  parser: "argparse4j",
  options: connectionOptions,
  subcommands: { compare, copy, "give-up": giveUp },
};
