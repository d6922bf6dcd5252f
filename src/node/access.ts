/** Wires the authorizer and the delegation token secrets of a node. */

import type { Clock, Logger } from "../../base/ports.ts";
import type { AnyApi, ListenerKind } from "../broker/apis/handler/api.ts";
import { authorize, type Guarded } from "../broker/apis/security/access.ts";
import type { LiveConfig } from "../broker/config/live.ts";
import { allowAll, type ControllerGuard } from "../broker/metadata/controller/access.ts";
import type { MetadataImage } from "../broker/metadata/image.ts";
import type { MetadataPublisher } from "../broker/metadata/publisher.ts";
import { isStateTopic } from "../broker/metadata/state-topics.ts";
import { AccessLog } from "../broker/security/acl/access-log.ts";
import { Authorizer } from "../broker/security/acl/authorizer.ts";
import { DelegationTokenSecrets } from "../broker/security/delegation-tokens.ts";
import type { AuditTrail } from "../common/audit/trail.ts";

export interface AccessParts {
  readonly config: LiveConfig;
  readonly ports: { readonly clock: Clock; readonly logger: Logger };
  readonly audit?: AuditTrail | undefined;
  readonly publisher: Pick<MetadataPublisher, "image" | "appliedOffset">;
}

/** Null without `authorizer.class.name`: every request is allowed. */
export function createAuthorizer({ config, ports, audit, publisher }: AccessParts): Authorizer | null {
  if (config.get("authorizer.class.name") === "") return null;
  const { superUsers, allowsWithoutRule } = config.static.access;
  return new Authorizer({
    acls: () => (publisher.appliedOffset < 0 ? null : publisher.image.acls),
    stateTopics: stateTopicsOf(publisher),
    superUsers,
    allowsWithoutRule,
    log: new AccessLog({ ...ports, audit, level: () => config.logLevels.thresholdOf("security") }),
  });
}

/** A topic's settings can make it one of Connect's, so each change of settings gives a new function. */
function stateTopicsOf(publisher: AccessParts["publisher"]): () => (topic: string) => boolean {
  let configs: MetadataImage["configs"] | null = null;
  let test = (_: string): boolean => false;
  return () => {
    if (publisher.image.configs !== configs) {
      configs = publisher.image.configs;
      test = (topic) => isStateTopic(publisher.image, topic);
    }
    return test;
  };
}

/** Null where the secret is not set, or is empty: there are no delegation tokens. */
export function tokenSecrets(config: LiveConfig): DelegationTokenSecrets | null {
  const secret = config.get("delegation.token.secret.key");
  return secret ? new DelegationTokenSecrets(secret) : null;
}

/**
 * The listeners that serve before the ACLs are loaded, to super users only: the controller's, unless
 * `early.start.listeners` leaves them out. Broker listeners always wait until the node is ready.
 */
export function earlyListeners(config: LiveConfig): readonly string[] {
  const names = config.static.controllerListenerNames;
  const early = config.get("early.start.listeners");
  if (early === null || config.get("authorizer.class.name") === "") return names;
  return names.filter((name) => early.includes(name));
}

const DECIDED_AT: ListenerKind = "controller";

/** Authorizes requests that this node's broker passes to its own controller without an Envelope. */
export function controllerGuard(services: Guarded, apis: ReadonlyMap<number, AnyApi>): ControllerGuard {
  return {
    authorize: ({ key }, request, context) => {
      const { principal } = context;
      const rules = apis.get(key)?.access;
      if (principal !== null && rules !== undefined)
        authorize(services, rules, request, { ...context, principal }, DECIDED_AT);
    },
    accessOf: (context) => {
      const { authorizer } = services;
      const { principal } = context;
      if (!authorizer) return allowAll;
      if (principal === null) return { ...allowAll, isOpen: false };
      const asker = { ...context, principal };
      return { isOpen: false, allows: (...question) => authorizer.allows(asker, ...question) };
    },
  };
}
