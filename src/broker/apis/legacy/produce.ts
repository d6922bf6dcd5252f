/**
 * Produce v0-2: each partition's message set is converted to one batch, and the current handler appends it. v1 throttle
 * time, v2 magic 1 and the log append time.
 */

import { NameMap } from "../../../../base/name-map.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { code, KafkaError } from "../../../../protocol/errors.ts";
import { Produce } from "../../../../protocol/generated/legacy/produce.ts";
import type { ProduceRequest, ProduceResponse } from "../../../../protocol/generated/produce.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { INFLATED_BYTES_MAX } from "../../../../protocol/records/codecs.ts";
import { errorCodeOf } from "../../partition/error-codes.ts";
import type { Api, RequestContext } from "../handler/api.ts";
import type { Services } from "../handler/services.ts";
import { distinctPartitions } from "../produce/responses.ts";
import { allows } from "../security/access.ts";
import { adapt, upgraded } from "./adapter.ts";
import { Pacer } from "./pacer.ts";
import { upConvert } from "./up-convert.ts";

type ProduceApi = Api<ProduceRequest, ProduceResponse>;

/** Stands for records that were not converted. The handler rejects it with INVALID_RECORD, after its other checks. */
const noBatch = new Uint8Array(0);

export function legacyProduce(current: ProduceApi): ProduceApi {
  return adapt(current, Produce, {
    upgrade: (request) => ({
      ...request,
      topicData: [...distinctPartitions(request.topicData.map((topic) => ({ ...topic, topicId: ZERO_UUID })))],
    }),
    async handle(services, request, context) {
      const holdNext = nestedHolds(context);
      const release = holdNext(); // the producer's next request must not overtake this one
      let failures: Failures;
      let result: ReturnType<ProduceApi["handle"]>;
      try {
        failures = await convert(services, request, context);
        result = current.handle(services, request, { ...upgraded(current, context), holdNext });
      } finally {
        release();
      }
      const response = await result;
      if (typeof response !== "symbol") setErrors(response, failures);
      return response;
    },
  });
}

/** A connection counts one hold for each request; the handler may take its own before ours ends. */
function nestedHolds(context: RequestContext): RequestContext["holdNext"] {
  let holds = 0;
  let release = (): void => {};
  return () => {
    if (holds++ === 0) release = context.holdNext();
    return () => {
      if (--holds === 0) release();
    };
  };
}

/** Error codes by `failureKey`. */
type Failures = ReadonlyMap<string, number>;

const failureKey = (topic: string, partition: number): string => `${topic}-${partition}`;

/** Replaces the records in the request. Nothing is decompressed for a topic that the client may not write to. */
async function convert(services: Services, request: ProduceRequest, context: RequestContext): Promise<Failures> {
  const failures = new NameMap<number>();
  const pacer = new Pacer(services.clock);
  let heldBytes = 0;
  for (const { name, partitionData } of request.topicData) {
    const isAllowed = allows(services, context, "WRITE", "TOPIC", name, true);
    for (const partition of partitionData) {
      if (pacer.mustYield) await pacer.nextTurn();
      const { index, records } = partition;
      if (records === null) continue;
      partition.records = noBatch;
      try {
        if (!isAllowed) throw new KafkaError("TOPIC_AUTHORIZATION_FAILED");
        if (heldBytes > INFLATED_BYTES_MAX) throw new KafkaError("MESSAGE_TOO_LARGE");
        services.replicas.online(name, index);
        partition.records = upConvert(records, pacer) ?? noBatch;
        const isEmpty = partition.records === noBatch;
        if (isEmpty) failures.set(failureKey(name, index), code("NONE"));
        else services.replicas.traffic.produceConversions += batch.count(partition.records, 0);
        heldBytes += partition.records.length;
      } catch (cause) {
        failures.set(failureKey(name, index), errorCodeOf(cause));
      }
    }
  }
  return failures;
}

function setErrors({ responses }: ProduceResponse, failures: Failures): void {
  for (const { name, partitionResponses } of responses) {
    for (const result of partitionResponses) {
      if (result.errorCode === code("INVALID_RECORD")) {
        result.errorCode = failures.get(failureKey(name, result.index)) ?? result.errorCode;
      }
      // These clients do not know the error, and would not look for another leader.
      if (result.errorCode === code("KAFKA_STORAGE_ERROR")) result.errorCode = code("NOT_LEADER_OR_FOLLOWER");
    }
  }
}
