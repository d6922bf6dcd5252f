/** What the parts of mirroring use of their broker. */

import type { Ports } from "../../../base/ports.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { Message } from "../../../protocol/message.ts";
import { resultOf } from "../../../protocol/own/messages/json-reply.ts";
import { AlterMirrorMetadata } from "../../../protocol/own/messages/mirrors.ts";
import type { ClusterVerdict } from "../../../protocol/own/messages/verdict.ts";
import type { SchemaAccess } from "../../broker/apis/handler/schema-registry.ts";
import type { LiveConfig } from "../../broker/config/live.ts";
import type { Peers } from "../../broker/internode/peers.ts";
import { type ControllerChannel, ownContext } from "../../broker/metadata/controller/channel.ts";
import type { MetadataImage } from "../../broker/metadata/image.ts";
import type { ReplicaManager } from "../../broker/partition/replica-manager.ts";
import type { Client } from "../../client/client.ts";
import type { SendChange } from "../cluster-state/entries.ts";
import type { MetadataChange } from "./controller.ts";
import type { MirrorState } from "./state.ts";

export interface MirrorContext {
  readonly nodeId: number;
  readonly clusterId: string;
  /** For connections to sources: without this cluster's certificates. */
  readonly ports: Ports;
  readonly config: LiveConfig;
  readonly hasAuthorizer: boolean;
  readonly replicas: ReplicaManager;
  readonly controller: ControllerChannel;
  readonly peers: Peers;
  /** A client of this cluster, as this node. It is closed at shutdown. */
  readonly client: Client;
  readonly state: MirrorState;
  readonly schemas: SchemaAccess;
  /** The verdict on this cluster, without its mirrors. */
  verdict(): Promise<ClusterVerdict> | undefined;
  image(): MetadataImage;
}

/** Requests within this cluster that a command sends together, so that they share commits. */
export const LOCAL_REQUESTS = 32;
const POLL_MS = 50;

export function askController<Request, Response>(
  { controller, nodeId }: MirrorContext,
  message: Message<Request, Response>,
  request: Request,
): Promise<Response> {
  return controller.send(message, request, ownContext(message.versions[1], `broker-${nodeId}-mirror`));
}

export const toController =
  (context: MirrorContext): SendChange =>
  (message, request) =>
    askController(context, message, request);

export async function changeMetadata<Result>(context: MirrorContext, change: MetadataChange): Promise<Result> {
  return resultOf(await askController(context, AlterMirrorMetadata, change));
}

/**
 * Polls until `obstacle` returns null.
 * @throws REQUEST_TIMED_OUT with the last obstacle
 */
export async function waitFor(
  { client, ports: { clock } }: MirrorContext,
  timeoutMs: number,
  obstacle: () => string | null | Promise<string | null>,
): Promise<void> {
  const deadlineMs = clock.ticksMs() + timeoutMs;
  for (let pauseMs = POLL_MS; ; pauseMs = Math.min(pauseMs + POLL_MS, 10 * POLL_MS)) {
    const found = await obstacle();
    if (found === null) return;
    if (client.isClosed || clock.ticksMs() >= deadlineMs) throw new KafkaError("REQUEST_TIMED_OUT", found);
    await client.sleep(pauseMs);
  }
}

/** A response of the controller may arrive before its records do. */
export function published(context: MirrorContext, shows: (image: MetadataImage) => boolean): Promise<void> {
  const late = `Broker ${context.nodeId} has not received the metadata change yet.`;
  return waitFor(context, 15_000, () => (shows(context.image()) ? null : late));
}

export const policyViolation = (message: string): KafkaError => new KafkaError("POLICY_VIOLATION", message);
