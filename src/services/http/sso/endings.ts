/**
 * Ends a user's sessions on every node. The metadata has the time of each user's last ending, as a cluster-wide broker
 * setting. A session records the one that it began after, so no two clocks are compared.
 */

import { createHash } from "node:crypto";
import { expiryTimeMs } from "../../../../base/expiry-time.ts";
import { messageOf } from "../../../../base/message-of.ts";
import { sleep } from "../../../../base/sleep.ts";
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import {
  IncrementalAlterConfigs,
  type IncrementalAlterConfigsRequest,
} from "../../../../protocol/generated/incremental-alter-configs.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import { operation } from "../../../broker/config/changes.ts";
import { SESSION_MS_MAX, SESSIONS_ENDED_PREFIX } from "../../../broker/config/rows/own.ts";
import { ownContext } from "../../../broker/metadata/controller/channel.ts";
import { configOf, type MetadataImage } from "../../../broker/metadata/image.ts";
import { checked } from "../../../common/http/errors.ts";

/** After this, every session from before an ending has expired, also by a clock that is a day behind. */
const KEPT_MS = SESSION_MS_MAX + 86_400_000;
const SIGN_OUT_WAIT_MS = 10_000;
const RETRY_MS = 1_000;
const REMOVED_AT_ONCE_MAX = 100;

const settingOf = (principal: string): string =>
  SESSIONS_ENDED_PREFIX + createHash("sha256").update(principal).digest("hex").slice(0, 32);

export const settingsIn = (image: MetadataImage): ReadonlyMap<string, string> =>
  configOf(image, configResourceTypes.broker, "");

/** 0 if the user's sessions were not ended recently. */
export function lastEnding(image: MetadataImage, principal: string): number {
  return Number(settingsIn(image).get(settingOf(principal))) || 0;
}

/** By node and user: the sign-outs that the controller has not accepted yet. */
const pendingEndings = new WeakMap<object, Map<string, { atMs: number; readonly ended: Promise<void> }>>();

/** When the user signed out at this node, if the metadata does not have that yet. */
export const pendingEndingMs = (services: object, principal: string): number =>
  pendingEndings.get(services)?.get(principal)?.atMs ?? -Infinity;

export interface SessionSpan {
  readonly principal: string;
  readonly expiresAtMs: number;
  /** The user's `lastEnding` when it began. */
  readonly after: number;
}

/** Whether the session has expired, or the user's sessions were ended since it began. */
export function isOver(
  services: Pick<Services, "clusterClock" | "image">,
  { principal, expiresAtMs, after }: SessionSpan,
  sessionMs: number,
): boolean {
  if (services.clusterClock.nowMs() >= expiresAtMs || lastEnding(services.image(), principal) > after) return true;
  return expiresAtMs - sessionMs <= pendingEndingMs(services, principal);
}

/**
 * Ends the sessions on this node at once, and on the others as soon as a controller accepts the change. Resolves with
 * false if that has not happened within a few seconds; the node then keeps trying until `signal` says that it stops.
 */
export async function signOut(services: Services, principal: string, signal: AbortSignal): Promise<boolean> {
  const { clock } = services;
  const pending = pendingEndings.getOrInsertComputed(services, () => new Map());
  const ending = pending.getOrInsertComputed(principal, () => ({
    atMs: 0,
    ended: endWithRetry(services, principal, signal).finally(() => pending.delete(principal)),
  }));
  ending.atMs = services.clusterClock.nowMs();
  const late = Promise.withResolvers<boolean>();
  const cancel = clock.after(services.reachesController() ? SIGN_OUT_WAIT_MS : 0, () => late.resolve(false));
  return Promise.race([ending.ended.then(() => !signal.aborted), late.promise]).finally(cancel);
}

async function endWithRetry(services: Services, principal: string, signal: AbortSignal): Promise<void> {
  for (let attempt = 0; !signal.aborted; attempt++) {
    try {
      return await endSessions(services, principal);
    } catch (failure) {
      if (attempt === 0) services.logger.warn(`A sign-out has not reached the other nodes yet: ${messageOf(failure)}`);
      if (!signal.aborted) await sleep(services.clock, RETRY_MS);
    }
  }
}

/** Resolves when this node has the change. @throws KafkaError */
export async function endSessions(services: Services, principal: string): Promise<void> {
  const { image, clusterClock } = services;
  const name = settingOf(principal);
  const nowMs = clusterClock.nowMs();
  const keptFromMs = expiryTimeMs(clusterClock) - KEPT_MS;
  const outdated = [...settingsIn(image())]
    .filter(([each, text]) => each.startsWith(SESSIONS_ENDED_PREFIX) && each !== name && Number(text) < keptFromMs)
    .slice(0, REMOVED_AT_ONCE_MAX);
  const configs = [
    { name, configOperation: operation.set, value: String(Math.max(nowMs, lastEnding(image(), principal) + 1)) },
    ...outdated.map(([each]) => ({ name: each, configOperation: operation.delete, value: null })),
  ];
  await alterSettings(services, configs);
}

/** Changes cluster-wide settings as the node itself. @throws KafkaError */
export async function alterSettings(
  { controller, nodeId }: Services,
  configs: IncrementalAlterConfigsRequest["resources"][number]["configs"],
): Promise<void> {
  const request = {
    resources: [{ resourceType: configResourceTypes.broker, resourceName: "", configs }],
    validateOnly: false,
  };
  const context = {
    ...ownContext(IncrementalAlterConfigs.versions[1], `broker-${nodeId}-sso`),
    listenerKind: "broker",
  } as const;
  checked((await controller.send(IncrementalAlterConfigs, request, context)).responses[0]);
}
