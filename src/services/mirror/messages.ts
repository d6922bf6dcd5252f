/** The APIs of mirroring. They are Odradek's own, which ApiVersions does not list, and carry JSON. */
import { jsonMessage } from "../../client/network/json-message.ts";

/** A `MirrorCommand` that changes nothing, or the request for a recovery point. */
export const DescribeMirrors = jsonMessage(30, "DescribeMirrors", "broker");
/** Any `MirrorCommand`. */
export const AlterMirrors = jsonMessage(31, "AlterMirrors", "broker");
/** Between brokers: a command for the coordinator, or the coordinator's request to partition leaders. */
export const MirrorPeer = jsonMessage(32, "MirrorPeer", "broker");
/** A `MetadataChange` for the controller. */
export const AlterMirrorMetadata = jsonMessage(33, "AlterMirrorMetadata", "controller");

export function isReadOnly(command: unknown): boolean {
  const action = (command as { readonly action?: unknown } | null)?.action;
  return action === "list" || action === "describe" || action === "starts" || action === "handover";
}
