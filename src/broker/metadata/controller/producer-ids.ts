/** AllocateProducerIds (67): the next block of producer ids for one broker. As Kafka's ProducerIdControlManager. */
import { KafkaError } from "../../../../protocol/errors.ts";
import type {
  AllocateProducerIdsRequest,
  AllocateProducerIdsResponse,
} from "../../../../protocol/generated/allocate-producer-ids.ts";
import type { BrokerRegistration } from "../image.ts";
import { record } from "../records/record.ts";
import { checkEpoch } from "./broker-heartbeat.ts";
import { firstProducerId, PRODUCER_ID_BLOCK_SIZE } from "./first-producer-id.ts";
import { type ControllerResult, result } from "./result.ts";
import type { ControllerState } from "./state.ts";

/** Errors: STALE_BROKER_EPOCH. */
export function allocateProducerIds(
  { image }: ControllerState,
  { brokerId, brokerEpoch }: AllocateProducerIdsRequest,
): ControllerResult<AllocateProducerIdsResponse> {
  checkEpoch(image, brokerId, brokerEpoch);
  const { incarnationId } = image.brokers.get(brokerId) as BrokerRegistration;
  const producerIdStart = image.nextProducerId < 0 ? firstProducerId(incarnationId) : image.nextProducerId;
  const nextProducerId = producerIdStart + PRODUCER_ID_BLOCK_SIZE;
  if (!Number.isSafeInteger(nextProducerId)) {
    throw new KafkaError("UNKNOWN_SERVER_ERROR", "Producer ids are exhausted.");
  }
  const reply = { throttleTimeMs: 0, errorCode: 0, producerIdStart, producerIdLen: PRODUCER_ID_BLOCK_SIZE };
  return result([record("ProducerIdsRecord", { brokerId, brokerEpoch, nextProducerId })], reply);
}
