/**
 * WriteTxnMarkers (key 27), v1-2: a transaction coordinator writes a commit or abort marker to a transaction's
 * partitions. `kafka-transactions abort` uses it for a hanging transaction. v2 adds the transaction version (KIP-1228).
 * A marker without a producer id fails the whole request with UNKNOWN_SERVER_ERROR, as in Apache Kafka.
 * Errors of a partition in the order checked (KafkaApis.handleWriteTxnMarkersRequest): UNKNOWN_TOPIC_OR_PARTITION, also
 * where it is offline; NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS, INVALID_PRODUCER_EPOCH,
 * TRANSACTION_COORDINATOR_FENCED, REQUEST_TIMED_OUT.
 */

import { expiryTimeMs } from "../../../base/expiry-time.ts";
import { NameMap } from "../../../base/name-map.ts";
import { code, KafkaError } from "../../../protocol/errors.ts";
import {
  type WritableTxnMarker,
  type WritableTxnMarkerResult,
  WriteTxnMarkers,
} from "../../../protocol/generated/write-txn-markers.ts";
import { buildControlBatch } from "../../../protocol/records/builder.ts";
import type { TransactionEnd } from "../coordinator/outcome.ts";
import { CONSUMER_OFFSETS, TRANSACTION_STATE } from "../metadata/topic-names.ts";
import { errorCodeOf, errorNameOf } from "../partition/error-codes.ts";
import { PendingOffsets } from "../partition/waiters.ts";
import type { MaybePromise } from "../txn/transaction-coordinator.ts";
import { api } from "./handler/api.ts";
import type { Services } from "./handler/services.ts";
import { onCluster } from "./security/access.ts";

export const writeTxnMarkers = api({
  message: WriteTxnMarkers,
  isFromNode: () => true,
  versions: [1, 2],
  listeners: ["broker"],
  access: [onCluster("ALTER", "CLUSTER_ACTION")],
  errorResponse: ({ markers }, errorCode) => ({
    markers: markers.map((marker) => markerResult(marker, () => errorCode)),
  }),
  handle: async (services, request) => {
    // A marker without partitions gets no result.
    const markers = request.markers.filter(({ topics }) => topics.some((topic) => topic.partitionIndexes.length > 0));
    if (markers.some(({ producerId, producerEpoch }) => producerId < 0 || producerEpoch < 0)) {
      throw new KafkaError("UNKNOWN_SERVER_ERROR", "A transaction marker requires a producer id and epoch");
    }
    if (markers.some(({ transactionVersion }) => transactionVersion < 0)) {
      throw new KafkaError("UNKNOWN_SERVER_ERROR", "A transaction marker requires a transaction version");
    }
    const codes = markers.map((marker) => writeToAll(services, marker));
    const found = await Promise.all(codes);
    return {
      markers: markers.map((marker, n) =>
        markerResult(marker, (topic, partition) => codeIn(found[n], topic, partition)),
      ),
    };
  },
});

type Codes = ReadonlyMap<string, number>;

const keyOf = (topic: string, partition: number): string => `${topic}-${partition}`;
const codeIn = (codes: Codes | undefined, topic: string, partition: number): number =>
  codes?.get(keyOf(topic, partition)) ?? code("UNKNOWN_SERVER_ERROR");

function markerResult(
  { producerId, topics }: WritableTxnMarker,
  errorCodeOn: (topic: string, partition: number) => number,
): WritableTxnMarkerResult {
  return {
    producerId,
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        errorCode: errorCodeOn(name, partitionIndex),
      })),
    })),
  };
}

/** Writes one marker per partition, even if the partition is repeated. */
async function writeToAll(services: Services, marker: WritableTxnMarker): Promise<Codes> {
  const codes = new NameMap<number | Promise<number>>();
  // One time for all partitions: a restore finds the markers of one transaction by their times (ADR 47).
  const nowMs = markerTimeMs(services);
  for (const { name, partitionIndexes } of marker.topics) {
    for (const partition of partitionIndexes) {
      const key = keyOf(name, partition);
      if (!codes.has(key)) codes.set(key, writeTo(services, name, partition, endOf(marker, nowMs)));
    }
  }
  const found = await Promise.all(codes.values());
  return new NameMap([...codes.keys()].map((key, n) => [key, found[n] as number]));
}

function writeTo(services: Services, topic: string, partition: number, end: TransactionEnd): MaybePromise<number> {
  if (services.replicas.get(topic, partition) !== undefined) {
    // A coordinator must be the only writer of its partitions.
    if (topic === CONSUMER_OFFSETS) return services.groups.endTransaction(partition, end);
    if (topic === TRANSACTION_STATE) return services.transactions.writeMarker(partition, end);
  }
  return appendMarker(services, topic, partition, end);
}

/** Each partition needs its own batch, because the append writes the base offset and leader epoch into it. */
function endOf(marker: WritableTxnMarker, nowMs: number): TransactionEnd {
  const { producerId, producerEpoch, transactionResult: committed, coordinatorEpoch, transactionVersion } = marker;
  const value = new Uint8Array(6); // version 0, then the coordinator epoch
  new DataView(value.buffer).setInt32(2, coordinatorEpoch);
  const facts = { producerId, producerEpoch, isTransactional: true };
  const batch = buildControlBatch(committed ? "COMMIT" : "ABORT", value, nowMs, facts);
  return { batch, producerId, committed, transactionVersion };
}

/** Resolves with the error code once the whole ISR has the marker. */
function appendMarker(
  services: Services,
  topic: string,
  partition: number,
  end: TransactionEnd,
): number | Promise<number> {
  const { replicas, clock, config } = services;
  const replica = replicas.get(topic, partition);
  if (replica === undefined) return code("UNKNOWN_TOPIC_OR_PARTITION");
  const version = end.transactionVersion;
  let requiredOffset: number;
  try {
    requiredOffset = replica.append(end.batch, -1, "coordinator", { version }).lastOffset + 1;
    replicas.trafficOf(topic).appended(1, end.batch.length);
  } catch (cause) {
    replicas.trafficOf(topic).rejected(errorNameOf(cause), end.batch.length);
    return errorCodeOf(cause);
  }
  if (requiredOffset <= replica.highWatermark) return code("NONE");
  return new Promise((resolve) => {
    let errorCode = code("NONE");
    const pending = new PendingOffsets(clock, config.get("request.timeout.ms"), () => resolve(errorCode));
    replica.wantCommit();
    pending.waitFor(replica.produces, requiredOffset, (error) => {
      if (error !== null) errorCode = code(error);
    });
    pending.seal();
  });
}

/**
 * This node's time, moved into the cluster's interval. An old marker deletes nothing, because its records come before
 * it. But one with another node's fast clock would hold up the retention of records whose own timestamps are right.
 */
function markerTimeMs({ clock, clusterClock }: Services): number {
  return Math.min(Math.max(clock.nowMs(), expiryTimeMs(clusterClock)), clusterClock.nowMs());
}
