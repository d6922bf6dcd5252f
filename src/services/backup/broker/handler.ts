/**
 * The broker's part of a restore. A restored topic is a mirror topic whose batches a client brings: it is created,
 * appended to, stopped, sealed and released by the mirror's own steps (ADR 35). The broker keeps no state of a restore.
 */
import { assert } from "../../../../base/assert.ts";
import { sleep } from "../../../../base/sleep.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { resultOf } from "../../../../protocol/own/messages/json-reply.ts";
import { AlterMirrorMetadata } from "../../../../protocol/own/messages/mirrors.ts";
import { HAS_TIERING, type RestoreRequest } from "../../../../protocol/own/messages/restore-topics.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { hasWholeBatch } from "../../../../protocol/records/whole-batch.ts";
import { lastOffsetOf } from "../../../../storage/segment/batch-facts.ts";
import type { RequestContext } from "../../../broker/apis/handler/api.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import { ownContext } from "../../../broker/metadata/controller/channel.ts";
import { partitionOf, type TopicImage } from "../../../broker/metadata/image.ts";
import { appendFetched, BeginsEarlier } from "../../../broker/partition/follower/append.ts";
import type { Replica } from "../../../broker/partition/replica.ts";
import { PendingOffsets } from "../../../broker/partition/waiters.ts";
import { requireChoosingIds } from "../../foreign-schemas/access.ts";
import { isStopped, type MetadataChange, mirrorOf } from "../../mirror/controller.ts";
import { inspect, lastEpoch } from "../../mirror/leader/batches.ts";
import { seal } from "../../mirror/leader/seal.ts";
import { rewrite } from "../../mirror/leader/truncation.ts";
import { parseCommand, type RestoreCommand } from "./commands.ts";

type RestoreHost = Pick<
  Services,
  | "nodeId"
  | "clock"
  | "config"
  | "controller"
  | "image"
  | "logger"
  | "clusterClock"
  | "replicas"
  | "schemas"
  | "authorizer"
>;

/** Below a client's default request timeout. */
const COMMIT_TIMEOUT_MS = 20_000;
const UPLOAD_WAIT_MS = 5_000;
const UPLOAD_POLL_MS = 20;
const NO_VALUE = -1;

type Command<Action> = Extract<RestoreCommand, { action: Action }>;

/** Retriable: this broker's metadata, or a follower, may be behind. */
const notYet = (message: string): KafkaError => new KafkaError("REPLICA_NOT_AVAILABLE", message);

/** @throws KafkaError */
export async function runCommand(
  services: RestoreHost,
  request: RestoreRequest,
  context: RequestContext,
): Promise<number> {
  const command = parseCommand(request.command);
  switch (command.action) {
    case "probe":
      return services.config.get("remote.log.storage.system.enable") ? HAS_TIERING : NO_VALUE;
    case "importSchema": {
      requireChoosingIds(services, context);
      const { writeImport } = await import("../../foreign-schemas/write-import.ts");
      const { action: _, ...version } = command;
      await writeImport(services, { type: "import", ...version });
      return NO_VALUE;
    }
    case "begin":
      return begin(services, command);
    case "append":
      return append(services, command, request.records, context);
    case "seal":
      return sealPartition(services, command);
    case "reserveProducerIds":
      // With no id to reserve, a new cluster must still choose its first one at random.
      return changeMetadata<number>(services, { change: "producerIds", from: command.from > 0 ? command.from : -1 });
    case "checkWritable":
      if (mirrorOf(services.image(), command.topic) === null) return NO_VALUE;
      throw notYet(`Topic ${command.topic} is still read-only on broker ${services.nodeId}.`);
    default:
      await changeTopic(services, command);
      return NO_VALUE;
  }
}

async function changeMetadata<Result>({ controller, nodeId }: RestoreHost, change: MetadataChange): Promise<Result> {
  return resultOf(await controller.send(AlterMirrorMetadata, change, ownContext(0, `broker-${nodeId}-restore`)));
}

function ownedTopic(
  { image }: RestoreHost,
  { topic, owner }: { readonly topic: string; readonly owner: string },
): TopicImage {
  const found = image().topicsByName.get(topic);
  if (found === undefined) throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", `Topic ${topic} does not exist.`);
  if (mirrorOf(image(), topic) === owner) return found;
  throw new KafkaError("POLICY_VIOLATION", `Topic ${topic} exists, and is not being restored from this backup.`);
}

async function changeTopic(
  services: RestoreHost,
  command: Command<"create" | "raiseEpochs" | "stop" | "release">,
): Promise<void> {
  const { topic: name, owner: mirror } = command;
  const exists = services.image().topicsByName.has(name);
  if (command.action === "create" && !exists) {
    const { partitions: numPartitions, replicationFactor } = command;
    const configs = Object.entries(command.settings).map(([setting, value]) => ({ name: setting, value }));
    const topic = { name, numPartitions, replicationFactor, assignments: [], configs };
    await changeMetadata(services, { change: "create", mirror, topic });
    services.logger.info(`Created topic ${name} for ${mirror}: it is read-only until the restore has finished`);
    return;
  }
  if (command.action === "release" && exists && mirrorOf(services.image(), name) === null) return;
  const { id: topicId, partitions } = ownedTopic(services, command);
  if (command.action === "raiseEpochs") {
    const floors = [...partitions.keys()].map((partition) => ({ topicId, partition, epoch: command.epoch }));
    await changeMetadata(services, { change: "epochs", floors });
  } else if (command.action !== "create") await changeMetadata(services, { change: command.action, mirror, topicId });
}

function ownedLeader(services: RestoreHost, command: Command<"begin" | "append" | "seal">): Replica {
  const { id } = ownedTopic(services, command);
  const replica = services.replicas.online(command.topic, command.partition);
  replica.checkLeader();
  if (replica.topicId !== id) throw notYet(`${replica.name} is being created.`);
  if (command.action !== "seal" && isStopped(services.image(), command.topic)) {
    throw new KafkaError("POLICY_VIOLATION", `Another process is finishing the restore of ${command.topic}.`);
  }
  return replica;
}

/** Resolves with the log end offset once the ISR has it, as for acks=all. */
function committedEnd({ clock }: RestoreHost, replica: Replica): Promise<number> {
  const { logEndOffset } = replica;
  if (replica.highWatermark >= logEndOffset) return Promise.resolve(logEndOffset);
  replica.wantCommit();
  return new Promise((resolve, reject) => {
    const pending = new PendingOffsets(clock, COMMIT_TIMEOUT_MS, () => {});
    pending.waitFor(replica.produces, logEndOffset, (error) =>
      error === null ? resolve(logEndOffset) : reject(new KafkaError(error)),
    );
    pending.seal();
  });
}

/**
 * Moves the start of an empty log to the backup's first offset, such as 300. A log that has records stays as it is,
 * because an interrupted restore continues at its end.
 */
async function begin(services: RestoreHost, command: Command<"begin">): Promise<number> {
  const replica = ownedLeader(services, command);
  const mustMove = (): boolean => replica.log.sizeBytes === 0 && replica.logEndOffset < command.offset;
  if (mustMove()) {
    await rewrite(services, replica, async () => {
      if (ownedLeader(services, command) !== replica || !mustMove()) return;
      assert(replica.log.logStartOffset === replica.logEndOffset, "a restore restarts only a log without records");
      await replica.log.truncateFullyAndStartAt(command.offset);
    });
  }
  return committedEnd(services, replica);
}

async function append(
  services: RestoreHost,
  command: Command<"append">,
  records: Uint8Array,
  context: RequestContext,
): Promise<number> {
  const replica = ownedLeader(services, command);
  const { log } = replica;
  if (log.logEndOffset >= command.afterOffset) appendNew(services, replica, records);
  context.releaseRecords?.();
  const endOffset = await committedEnd(services, replica);
  const startOffset = Math.min(command.startOffset, endOffset);
  const { log: current } = ownedLeader(services, command);
  if (startOffset > current.logStartOffset && current.advanceLogStart(startOffset, "leader")) replica.mirrorMoved();
  await awaitUploads(services, replica);
  return endOffset;
}

/** A tiered topic is restored no faster than it is uploaded, so that it needs only the disk of its local retention. */
async function awaitUploads({ clock }: RestoreHost, replica: Replica): Promise<void> {
  const { tier, name } = replica;
  const deadlineMs = clock.ticksMs() + UPLOAD_WAIT_MS;
  while (tier?.hasUploadBacklog(replica)) {
    if (clock.ticksMs() >= deadlineMs) {
      const { error } = tier.status;
      if (error !== null) throw new KafkaError("KAFKA_STORAGE_ERROR", `Tiered storage is failing: ${error}`);
      throw new KafkaError("THROTTLING_QUOTA_EXCEEDED", `${name} is waiting for its uploads to tiered storage.`);
    }
    tier.keepUp(replica);
    await sleep(clock, UPLOAD_POLL_MS);
  }
}

/** Skips the batches that the log has: the client repeats a request whose response it has not received. */
function appendNew({ replicas }: RestoreHost, replica: Replica, records: Uint8Array): void {
  const { log, name } = replica;
  const { logEndOffset, sizeBytes } = log;
  let from = 0;
  for (let at = 0; at < records.length; at += batch.sizeBytes(records, at)) {
    if (!hasWholeBatch(records, at)) throw new KafkaError("INVALID_RECORD", `A batch for ${name} is incomplete.`);
    if (at === from && lastOffsetOf(records, at) < logEndOffset) from += batch.sizeBytes(records, at);
  }
  const bytes = records.subarray(from);
  if (bytes.length === 0) return;
  const { highestEpoch, earlierEpochAt, largeIdAt } = inspect(bytes, logEndOffset, lastEpoch(log), 0);
  if (earlierEpochAt !== null)
    throw new KafkaError("INVALID_RECORD", `The leader epochs of ${name} go back at offset ${earlierEpochAt}.`);
  if (largeIdAt !== null)
    throw new KafkaError("INVALID_RECORD", `The producer id at offset ${largeIdAt} of ${name} is above 2^53.`);
  if (highestEpoch >= replica.leaderEpoch)
    throw notYet(`The leader epoch of ${name} is not above ${highestEpoch} yet.`);
  try {
    appendFetched(log, bytes, highestEpoch, 0, replica.flushesBeforeAck);
  } catch (cause) {
    const isInvalid =
      cause instanceof BeginsEarlier || (cause instanceof KafkaError && cause.error === "CORRUPT_MESSAGE");
    throw isInvalid
      ? new KafkaError("INVALID_RECORD", `The batches for ${name} are corrupt, or overlap its log.`)
      : cause;
  } finally {
    if (log.logEndOffset > logEndOffset) {
      replicas.trafficOf(replica.topic).appended(log.logEndOffset - logEndOffset, log.sizeBytes - sizeBytes);
      replica.mirrored(log.sizeBytes - sizeBytes);
    }
  }
}

async function sealPartition(services: RestoreHost, command: Command<"seal">): Promise<number> {
  const { topic, partition, ownIdsEnd } = command;
  for (let attempt = 1; ; attempt++) {
    let endOffset: number | undefined;
    // The role with the leader epoch of the stop must have been applied.
    await services.replicas.betweenUpdates(async () => {
      const replica = ownedLeader(services, command);
      const image = services.image();
      if (!isStopped(image, topic) || partitionOf(image, topic, partition)?.leaderEpoch !== replica.leaderEpoch) {
        throw notYet(`The restore of ${replica.name} has not been stopped yet.`);
      }
      endOffset = seal(replica, [[0, ownIdsEnd]], services.clusterClock.nowMs(), "forget")?.endOffset;
    });
    if (endOffset !== undefined) return endOffset;
    if (attempt > 1) throw notYet(`Not all in-sync replicas of ${topic}-${partition} have the same log yet.`);
    await committedEnd(services, ownedLeader(services, command));
  }
}
