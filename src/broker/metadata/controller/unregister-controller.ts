/** UnregisterController (94) on the controller. A controller that still runs registers again. */
import { code, KafkaError } from "../../../../protocol/errors.ts";
import type {
  UnregisterControllerRequest,
  UnregisterControllerResponse,
} from "../../../../protocol/generated/unregister-controller.ts";
import { supports } from "../features.ts";
import { record } from "../records/record.ts";
import { atomicResult, type ControllerResult } from "./result.ts";
import type { ControllerState } from "./state.ts";

export function unregisterController(
  { image, nodeId, isVoter }: ControllerState,
  { controllerId }: UnregisterControllerRequest,
): ControllerResult<UnregisterControllerResponse> {
  if (controllerId === nodeId) {
    throw new KafkaError("INVALID_REQUEST", "Controller cannot unregister itself while it is active.");
  }
  if (!supports.controllerUnregistration(image.features.metadataVersion ?? 0)) {
    const message = "The current MetadataVersion is too old to support controller unregistration.";
    throw new KafkaError("UNSUPPORTED_VERSION", message);
  }
  // Without its registration, features could be raised beyond what the voter supports.
  if (isVoter(controllerId)) {
    const message = `Controller ID ${controllerId} is a voter. Remove it from the quorum before you unregister it.`;
    throw new KafkaError("INVALID_REQUEST", message);
  }
  if (!image.controllers.has(controllerId)) {
    throw new KafkaError("CONTROLLER_ID_NOT_REGISTERED", `Controller ID ${controllerId} is not currently registered.`);
  }
  const response = { throttleTimeMs: 0, errorCode: code("NONE"), errorMessage: "" };
  return atomicResult([record("UnregisterControllerRecord", { controllerId })], response);
}
