/** Serves the APIs of mirroring. */
import { KafkaError } from "../../../protocol/errors.ts";
import type { Message } from "../../../protocol/message.ts";
import type { Reply } from "../../../protocol/own/messages/json-reply.ts";
import {
  AlterMirrorMetadata,
  AlterMirrors,
  DescribeMirrors,
  isReadOnly,
  MirrorPeer,
} from "../../../protocol/own/messages/mirrors.ts";
import { type AnyApi, type Api, ownApi } from "../../broker/apis/handler/api.ts";
import type { Mirrors } from "../../broker/apis/handler/mirrors.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { allows, onCluster } from "../../broker/apis/security/access.ts";
import { requireChoosingIds } from "../foreign-schemas/access.ts";

type MirrorApi = Api<unknown, Reply>;

function mirrorApi(
  message: Message<unknown, Reply>,
  operation: "DESCRIBE" | "ALTER" | "CLUSTER_ACTION",
  handle: MirrorApi["handle"],
): MirrorApi {
  return ownApi({
    message,
    access: [onCluster(operation)],
    isFromNode: () => operation === "CLUSTER_ACTION",
    errorResponse: (_, errorCode, errorMessage) => ({ errorCode, errorMessage }),
    handle,
  });
}

function mirrorsOf({ mirrors }: Pick<Services, "mirrors">): Mirrors {
  if (mirrors === undefined) throw new KafkaError("BROKER_NOT_AVAILABLE", "This node does not serve mirrors.");
  return mirrors;
}

const succeeded = (result: unknown): Reply => ({ errorCode: 0, result });

export const describeMirrors = mirrorApi(DescribeMirrors, "DESCRIBE", (services, command, context) => {
  if ((command as { readonly action?: unknown } | null)?.action === "recoveryPoint") {
    return mirrorsOf(services)
      .recoveryPoint(command, (resource, name) => allows(services, context, "DESCRIBE", resource, name, true))
      .then(succeeded);
  }
  if (!isReadOnly(command)) throw new KafkaError("INVALID_REQUEST", "DescribeMirrors only lists and describes.");
  return mirrorsOf(services).command(command).then(succeeded);
});

export const alterMirrors = mirrorApi(AlterMirrors, "ALTER", (services, command, context) => {
  if ((command as { readonly action?: unknown } | null)?.action === "copySchemas")
    requireChoosingIds(services, context);
  return mirrorsOf(services).command(command).then(succeeded);
});

export const mirrorApis: readonly AnyApi[] = [
  describeMirrors,
  alterMirrors,
  mirrorApi(MirrorPeer, "CLUSTER_ACTION", (services, request) => mirrorsOf(services).fromPeer(request).then(succeeded)),
  mirrorApi(AlterMirrorMetadata, "CLUSTER_ACTION", ({ controller }, change, context) =>
    controller.send(AlterMirrorMetadata, change, context),
  ),
];
