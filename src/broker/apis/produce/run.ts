/** One Produce request in progress: appends its batches, pausing where needed, and waits for what its acks demand. */

import type { BatchScanner } from "../../../../base/batch-scanner.ts";
import type { Names } from "../../../../base/name-map.ts";
import { DATA } from "../../../../base/scheduler.ts";
import { nextSlice, Slices } from "../../../../base/slices.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { code, type ErrorName, KafkaError } from "../../../../protocol/errors.ts";
import {
  type PartitionProduceData,
  type PartitionProduceResponse,
  Produce,
  type ProduceRequest,
  type ProduceResponse,
  type TopicProduceData,
  type TopicProduceResponse,
} from "../../../../protocol/generated/produce.ts";
import { RecordValidationError, validateProduceRecords } from "../../../../protocol/records/validate.ts";
import { AUDIT_TOPIC } from "../../../common/audit/event.ts";
import { errorOfWaitingWrite } from "../../lifecycle/health/pin-keeper.ts";
import type { MetadataImage, TopicImage } from "../../metadata/image.ts";
import { isInternalTopic, MIRROR_STATE } from "../../metadata/topic-names.ts";
import { ReadOnlyTopic } from "../../partition/configs/topic-rules.ts";
import { errorNameOf } from "../../partition/error-codes.ts";
import type { Appended, Replica } from "../../partition/replica.ts";
import type { HostedReplicas } from "../../partition/replica-manager.ts";
import type { Traffic } from "../../partition/traffic.ts";
import { type OffsetQueue, PendingOffsets } from "../../partition/waiters.ts";
import { closeConnection, type HandlerResult, noReply, type RequestContext } from "../handler/api.ts";
import type { Services } from "../handler/services.ts";
import { addEndpoint, currentLeader } from "../responses/leaders.ts";
import { deniedTopics } from "./access.ts";
import { distinctPartitions, emptyPartitionResponse, hasError, topicNamed } from "./responses.ts";
import { ProduceScans } from "./scans.ts";
import { RegistryUnavailable, SchemaChecks } from "./schema-checks.ts";
import { checkOf, setVerificationError } from "./transaction.ts";
import type { TransactionCheck } from "./transaction-verification.ts";

const ACKS_ALL = -1;

const isValidAcks = (acks: number): boolean => acks === ACKS_ALL || acks === 1 || acks === 0;

/**
 * The minimum time that a leader that is alone in the ISR gets for its fsync. The request's timeout is meant for
 * followers: Apache Kafka does not wait for the disk, so there such a request succeeds even with a timeout of zero.
 */
const LOCAL_FSYNC_TIMEOUT_MS = 1_000;
/** The same for an `acks=1` write that must wait, for which Apache Kafka ignores the timeout. It outlasts a session. */
const ACKS_ONE_TIMEOUT_MS = 10_000;

/**
 * The bytes that one request may decompress in one event loop turn. This exceeds a normal request, and takes a few
 * milliseconds. A 4 KB batch can expand to 100 MB, and a request can hold thousands of them.
 */
export const REWORKED_BYTES_A_TURN = 4 << 20;

/** The first append to a partition may have to open its files. */
const PARTITIONS_PER_STEP = 16;

/** What is the same for all partitions of a topic, until the request pauses. */
interface TargetTopic {
  readonly name: string;
  readonly known: TopicImage | undefined;
  readonly hosted: HostedReplicas | undefined;
  /** The request names a topic id, and this broker's replicas have another. */
  readonly isOtherTopic: boolean;
  readonly isReserved: boolean;
  /** The error of every partition. */
  readonly error: ErrorName | null;
  readonly traffic: Traffic;
}

/** One append that waits for the high watermark, or with `acks=1` perhaps only for its partition's pin. */
interface Waiting {
  readonly replica: Replica;
  readonly queue: OffsetQueue;
  /** As it was at the append. */
  readonly leadsSince: number;
  readonly requiredOffset: number;
  readonly result: PartitionProduceResponse;
}

/**
 * True once committed or failed. An append to another partition may have taken the directory offline. While the request
 * paused, this node may have been a follower and truncated the batch.
 */
function isSettled({ replica, queue, leadsSince, requiredOffset, result }: Waiting): boolean {
  const lost = replica.unavailable ?? (replica.leadsSince === leadsSince ? null : "NOT_LEADER_OR_FOLLOWER");
  if (lost !== null) result.errorCode = code(queue === replica.produces ? lost : errorOfWaitingWrite(replica));
  return lost !== null || requiredOffset <= replica.highWatermark;
}

/** `flush.messages`: as in Apache Kafka, whose append does the fsync itself, the response waits for the fsync. */
const mustFlush = ({ log, rules }: Replica): boolean => log.logEndOffset - log.flushedOffset >= rules.flushMessages;

export class ProduceRun {
  private readonly services: Services;
  private readonly request: ProduceRequest;
  private readonly context: RequestContext;
  /** The image at authorization. A topic id that appears later stays unknown, because it was not authorized. */
  private readonly image: MetadataImage;
  /** The topics for which WRITE is denied. */
  readonly denied: Names;
  private scans: ProduceScans | null = null;
  /** Null until the request reaches a topic with schema validation. */
  private schemaChecks: SchemaChecks | null = null;
  /** Decompressed or rewritten for this request in its last turn. */
  reworkedBytes = 0;
  private readonly topics: readonly TopicProduceData[];
  /** The topic whose partitions are being appended to. */
  private topicAt = 0;
  /** Read once for the appends of one turn. */
  private nowMs = 0;
  /** Null without transactional records. */
  private transaction: TransactionCheck | null = null;
  private readonly response: ProduceResponse = { responses: [], throttleTimeMs: 0, nodeEndpoints: [] };
  private readonly waiting: Waiting[] = [];
  /** The fsyncs that `flush.messages` requires. */
  private readonly flushes: Promise<void>[] = [];

  constructor(services: Services, request: ProduceRequest, context: RequestContext) {
    this.services = services;
    this.request = request;
    this.context = context;
    this.image = services.image();
    this.denied = deniedTopics(services, request, context, this.image);
    this.topics = distinctPartitions(request.topicData);
  }

  startScans(scanner: BatchScanner): Promise<unknown> | null {
    const { usage } = this.context;
    const replicaOf = (topic: TopicProduceData, partition: number): Replica | undefined => {
      const name = topicNamed(this.image, topic)?.name;
      return name === undefined || this.denied.has(name) ? undefined : this.services.replicas.get(name, partition);
    };
    this.scans = new ProduceScans(scanner, replicaOf, usage ? (ms) => usage.charge(ms) : undefined);
    return this.scans.start(this.topics);
  }

  transactionCheck(): TransactionCheck | null {
    return checkOf(this.services, this.request, this.context.apiVersion, this.denied);
  }

  nextTurn(): Promise<void> {
    return nextSlice(this.services.clock, "Produce", DATA);
  }

  /** Resolves when `appendSome` can continue. */
  pause(): Promise<void> {
    return this.schemaChecks?.pause() ?? this.scans?.scanLarge() ?? this.nextTurn();
  }

  /** `appendSome` after a wait. Charges its time to the request quota, which only measures up to the first wait. */
  resume(transaction: TransactionCheck | null): boolean {
    const { usage } = this.context;
    if (!usage) return this.appendSome(transaction);
    const startMs = this.services.clock.ticksMs();
    const isDone = this.appendSome(transaction);
    usage.charge(this.services.clock.ticksMs() - startMs);
    return isDone;
  }

  /** Continues appending. Returns false if there is more to append after a `pause`. */
  appendSome(transaction: TransactionCheck | null): boolean {
    this.transaction = transaction;
    const { validator } = this.services.replicas;
    const reworkedBefore = validator.reworkedBytes;
    let slices: Slices | null = null;
    let partitions = 0;
    this.nowMs = this.services.clusterClock.nowMs();
    for (; this.topicAt < this.topics.length; this.topicAt++) {
      const topic = this.topics[this.topicAt] as TopicProduceData;
      const target = this.targetOf(topic);
      const { partitionResponses } =
        this.response.responses[this.topicAt] ?? this.addTopicResponse(target.name, topic.topicId);
      while (partitionResponses.length < topic.partitionData.length) {
        if (validator.reworkedBytes - reworkedBefore >= REWORKED_BYTES_A_TURN) return false;
        if (++partitions % PARTITIONS_PER_STEP === 0) {
          slices ??= new Slices(this.services.clock, Produce.name, DATA);
          if (slices.isOver(PARTITIONS_PER_STEP)) return false;
        }
        const { index, records } = topic.partitionData[partitionResponses.length] as PartitionProduceData;
        if (this.scans?.isReady(topic, index, records as Uint8Array, validator) === false) return false;
        const unknown = target.error ?? (target.known?.partitions.has(index) ? null : "UNKNOWN_TOPIC_OR_PARTITION");
        const replica = unknown === null ? target.hosted?.partitions.get(index) : undefined;
        if (!this.isSchemaChecked(replica, records as Uint8Array)) return false;
        const result = emptyPartitionResponse(index);
        partitionResponses.push(result);
        if (unknown !== null) result.errorCode = code(unknown);
        else this.appendTo(target, replica, records as Uint8Array, result);
      }
    }
    this.reworkedBytes = validator.reworkedBytes - reworkedBefore;
    return true;
  }

  private targetOf(topic: TopicProduceData): TargetTopic {
    const { replicas } = this.services;
    const known = topicNamed(this.image, topic);
    const name = known?.name ?? topic.name;
    const hosted = replicas.hosted(name);
    return {
      name,
      known,
      hosted,
      // The published image may still have a deleted topic of the same name.
      isOtherTopic: topic.topicId !== ZERO_UUID && topic.topicId !== hosted?.id,
      isReserved: this.isReserved(name),
      error: this.errorOf(name),
      traffic: replicas.trafficOf(name),
    };
  }

  /** Whether the topic is internal, and this client may not write to it. */
  private isReserved(topic: string): boolean {
    if (topic === MIRROR_STATE) return this.services.writesMirrorState !== true;
    if (topic === AUDIT_TOPIC) return this.services.writesAudit !== true;
    return isInternalTopic(topic) && this.context.clientId !== "__admin_client";
  }

  private isSchemaChecked(replica: Replica | undefined, records: Uint8Array): boolean {
    const rules = replica?.rules.schemas ?? null;
    if (replica === undefined || rules === null) return true;
    this.schemaChecks ??= new SchemaChecks(this.services, this.context);
    return this.schemaChecks.isReady(replica, rules, records);
  }

  private errorOf(topic: string): ErrorName | null {
    if (topic === "" && this.context.apiVersion > 12) return "UNKNOWN_TOPIC_ID";
    return this.denied.has(topic) ? "TOPIC_AUTHORIZATION_FAILED" : null;
  }

  private addTopicResponse(name: string, topicId: string): TopicProduceResponse {
    const result: TopicProduceResponse = { name, topicId, partitionResponses: [] };
    this.response.responses.push(result);
    return result;
  }

  private appendTo(
    target: TargetTopic,
    found: Replica | undefined,
    records: Uint8Array,
    result: PartitionProduceResponse,
  ): void {
    const { name: topic, isOtherTopic, isReserved, traffic } = target;
    const partition = result.index;
    try {
      validateProduceRecords(records, this.context.apiVersion);
    } catch (cause) {
      result.errorCode = code(errorNameOf(cause));
      return;
    }
    const verificationError = this.transaction?.errorOf(topic, partition) ?? null;
    if (verificationError !== null) {
      setVerificationError(result, verificationError, this.context.apiVersion);
      return;
    }
    const { acks } = this.request;
    try {
      if (!isValidAcks(acks)) throw new KafkaError("INVALID_REQUIRED_ACKS");
      if (isReserved) throw new KafkaError("INVALID_TOPIC_EXCEPTION", `Cannot append to internal topic ${topic}`);
      const replica = found ?? this.services.replicas.online(topic, partition);
      if (isOtherTopic) throw new KafkaError("UNKNOWN_TOPIC_ID");
      const facts = this.transaction?.factsOf(topic, partition);
      const scan =
        replica.rules.schemas === null ? this.scans?.of(records) : this.schemaChecks!.passed(replica, records);
      const appended = replica.append(records, acks, "client", facts, scan, this.nowMs, this.context.lease);
      traffic.appended(appended.lastOffset - appended.firstOffset + 1, records.length);
      this.succeed(replica, appended, result);
    } catch (cause) {
      traffic.rejected(errorNameOf(cause), records.length);
      // The missing batches may be at this leader's successor, and librdkafka treats a gap as fatal.
      const isInDoubt = errorNameOf(cause) === "OUT_OF_ORDER_SEQUENCE_NUMBER" && found?.followers?.mayBeReplaced;
      this.fail(topic, partition, isInDoubt ? new KafkaError("NOT_LEADER_OR_FOLLOWER") : cause, result);
    }
  }

  private succeed(replica: Replica, appended: Appended, result: PartitionProduceResponse): void {
    result.baseOffset = appended.firstOffset;
    result.logAppendTimeMs = appended.logAppendTimeMs;
    result.logStartOffset = replica.log.logStartOffset;
    const requiredOffset = appended.lastOffset + 1;
    const { leadsSince } = replica;
    const { acks } = this.request;
    const awaitsCommit = acks === ACKS_ALL || (acks === 1 && replica.followers?.mayBeReplaced === true);
    const untilPinned = acks === ACKS_ALL ? null : this.services.health.pins.appended(replica);
    const queue = awaitsCommit ? replica.produces : untilPinned;
    if (queue !== null && acks !== 0) this.waiting.push({ replica, queue, leadsSince, requiredOffset, result });
    if (mustFlush(replica)) this.flushes.push(this.flushed(replica, result));
  }

  private async flushed({ log, topic, partition }: Replica, result: PartitionProduceResponse): Promise<void> {
    try {
      await log.sync();
    } catch (cause) {
      result.baseOffset = -1;
      result.logAppendTimeMs = -1;
      this.fail(topic, partition, cause, result);
    }
  }

  private fail(topic: string, partition: number, cause: unknown, result: PartitionProduceResponse): void {
    const name = errorNameOf(cause);
    if (!(cause instanceof KafkaError)) {
      this.services.logger.error(
        `Error processing append operation on partition ${topic}-${partition}: ${String(cause)}`,
      );
    }
    result.errorCode = code(name);
    // Apache Kafka returns the log start offset with record errors, but not with routing or size errors.
    if (!withoutLogStart.has(name)) {
      result.logStartOffset = this.services.replicas.get(topic, partition)?.log.logStartOffset ?? -1;
    }
    if (cause instanceof ReadOnlyTopic || cause instanceof RegistryUnavailable) result.errorMessage = cause.message;
    if (cause instanceof RecordValidationError) {
      result.errorMessage = cause.message;
      result.recordErrors = [...cause.recordErrors];
    }
  }

  respond(): HandlerResult<ProduceResponse> | Promise<HandlerResult<ProduceResponse>> {
    this.context.releaseRecords?.();
    if (this.flushes.length === 0) return this.acknowledged();
    return Promise.all(this.flushes).then(() => this.acknowledged());
  }

  private acknowledged(): HandlerResult<ProduceResponse> | Promise<HandlerResult<ProduceResponse>> {
    const { acks, timeoutMs } = this.request;
    if (acks !== ACKS_ALL && this.waiting.length === 0) {
      const relief = this.services.replicas.pressure.relief();
      return relief === null ? this.finished() : this.finishedAfter(relief);
    }
    const unsettled = this.waiting.filter((each) => !isSettled(each));
    if (unsettled.length === 0) return this.finished();
    return this.committed(unsettled, acks === ACKS_ALL ? timeoutMs : Math.max(timeoutMs, ACKS_ONE_TIMEOUT_MS));
  }

  private finishedAfter(relief: Promise<void>): Promise<HandlerResult<ProduceResponse>> {
    return relief.then(() => this.finished());
  }

  private committed(unsettled: readonly Waiting[], timeoutMs: number): Promise<HandlerResult<ProduceResponse>> {
    return new Promise((resolve) => {
      const isAlone = unsettled.every(({ replica }) => replica.role.isr.length === 1);
      const limitMs = isAlone ? Math.max(timeoutMs, LOCAL_FSYNC_TIMEOUT_MS) : timeoutMs;
      const pending = new PendingOffsets(this.services.clock, limitMs, () => resolve(this.finished()));
      for (const { replica, queue, requiredOffset, result } of unsettled) {
        replica.wantCommit();
        pending.waitInto(queue, requiredOffset, result);
      }
      pending.seal();
    });
  }

  private finished(): HandlerResult<ProduceResponse> {
    this.context.usage?.produced();
    if (this.request.acks === 0) return hasError(this.response) ? closeConnection : noReply;
    if (this.context.apiVersion >= 10 && hasError(this.response)) this.addCurrentLeaders();
    return this.response;
  }

  private addCurrentLeaders(): void {
    const { replicas } = this.services;
    const image = this.services.image();
    for (const { name, partitionResponses } of this.response.responses) {
      for (const result of partitionResponses) {
        if (result.errorCode !== code("NOT_LEADER_OR_FOLLOWER")) continue;
        result.currentLeader = currentLeader(replicas, image, name, result.index);
        addEndpoint(this.response.nodeEndpoints, image, result.currentLeader.leaderId, this.context.listener);
      }
    }
  }
}

const withoutLogStart: ReadonlySet<ErrorName> = new Set([
  "UNKNOWN_TOPIC_ID",
  "UNKNOWN_TOPIC_OR_PARTITION",
  "NOT_LEADER_OR_FOLLOWER",
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "CORRUPT_MESSAGE",
  "KAFKA_STORAGE_ERROR",
  "INVALID_TOPIC_EXCEPTION",
  "INVALID_REQUIRED_ACKS",
]);
