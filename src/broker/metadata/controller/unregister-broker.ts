/** UnregisterBroker (64) on the controller: the broker leaves every ISR and ELR, and the image. */

import type { Steps } from "../../../../base/slices.ts";
import { code, KafkaError } from "../../../../protocol/errors.ts";
import type {
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from "../../../../protocol/generated/unregister-broker.ts";
import { applyRecordSteps } from "../apply.ts";
import { allWell, healthRecords } from "../broker-health.ts";
import { noPins, pinRecords } from "../leader-pins.ts";
import { record } from "../records/record.ts";
import { hasInElr, hasInIsr, leaderUpdates } from "./leader-updates.ts";
import { type ControllerResult, result } from "./result.ts";
import type { ControllerState } from "./state.ts";

/** Errors: BROKER_ID_NOT_REGISTERED. */
export function* unregisterBroker(
  state: ControllerState,
  { brokerId }: UnregisterBrokerRequest,
): Steps<ControllerResult<UnregisterBrokerResponse>> {
  const broker = state.image.brokers.get(brokerId);
  if (broker === undefined) {
    throw new KafkaError("BROKER_ID_NOT_REGISTERED", `Broker ID ${brokerId} is not currently registered`);
  }
  const fromIsrs = yield* leaderUpdates(state, { remove: brokerId }, hasInIsr(brokerId));
  const image = yield* applyRecordSteps(state.image, fromIsrs);
  const fromElrs = yield* leaderUpdates({ ...state, image }, { remove: brokerId }, hasInElr(brokerId));
  const gone = record("UnregisterBrokerRecord", { brokerId, brokerEpoch: broker.epoch });
  state.heartbeats.remove(brokerId);
  const records = [
    ...fromIsrs,
    ...fromElrs,
    ...healthRecords(image, broker, allWell),
    ...pinRecords(image, broker, noPins),
    gone,
  ];
  return result(records, { throttleTimeMs: 0, errorCode: code("NONE"), errorMessage: "" });
}
