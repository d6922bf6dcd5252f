/** Wires a node's audit trail. Its writer is loaded only with `odradek.audit.enable`. */

import type { Ports } from "../../base/ports.ts";
import { isReadOnly } from "../../protocol/own/messages/mirrors.ts";
import type { AnyApi } from "../broker/apis/handler/api.ts";
import type { Services } from "../broker/apis/handler/services.ts";
import { audited } from "../broker/apis/security/audited.ts";
import { type ChangesOf, kafkaChanges, outcome } from "../broker/apis/security/changes.ts";
import type { LiveConfig } from "../broker/config/live.ts";
import type { Peers } from "../broker/internode/peers.ts";
import type { ControllerChannel } from "../broker/metadata/controller/channel.ts";
import { AUDIT_TOPIC } from "../common/audit/event.ts";
import { AuditQueue } from "../common/audit/queue.ts";
import { AuditTrail } from "../common/audit/trail.ts";
import { auditApis } from "../services/audit/apis.ts";
import type { AuditHost } from "../services/audit/writer.ts";
import { loggingAs } from "./components.ts";

export function createAudit(config: LiveConfig, ports: Ports, cleanup: AsyncDisposableStack): AuditTrail {
  const parts = loggingAs("audit", ports);
  const queue = config.get("odradek.audit.enable") ? new AuditQueue(parts, { node: config.static.nodeId }) : null;
  const trail = new AuditTrail(parts.clock, parts.logger, queue);
  cleanup.defer(() => {
    trail.flush();
    queue?.close();
  });
  return trail;
}

const textIn = (command: unknown, member: string): string => {
  const value = (command as Record<string, unknown> | null)?.[member];
  return typeof value === "string" ? value : "";
};

/** The steps between these copy records. */
const RESTORE_STEPS = ["create", "release"];

export const allChanges: ReadonlyMap<string, ChangesOf> = new Map([
  ...kafkaChanges,
  [
    "AlterMirrors",
    (command, reply) =>
      isReadOnly(command) ? [] : [outcome("mirror", textIn(command, "name"), reply, textIn(command, "action"))],
  ],
  // It changes nothing, but an operator must be able to see who has copied the credentials.
  ["ExportScramKeys", (_, response) => [outcome("user", "*", response, "export")]],
  [
    "ManageTrust",
    (command, reply) => {
      const action = textIn(command, "action");
      return action === "describe" ? [] : [outcome("trust", textIn(reply.result, "subject"), reply, action)];
    },
  ],
  [
    "AlterStatus",
    (command, reply) => [outcome("status", textIn(command, "subject"), reply, textIn(command, "action"))],
  ],
  ["CopyReplica", (request, response) => [outcome("topic", request.topic, response, "copy")]],
  [
    "GiveUpLogs",
    (request, response) => {
      const logs: unknown[] = Array.isArray(request?.logs) ? request.logs : [];
      const topics = new Set(logs.map((log) => textIn(log, "topic")));
      return [...topics].map((topic) => outcome("topic", topic, response, "give up"));
    },
  ],
  [
    "SalvageReplica",
    (request, response) => (request.execute ? [outcome("topic", request.topic, response, "salvage")] : []),
  ],
  [
    "RestoreTopics",
    (request, response) => {
      // A command that is not valid JSON has failed.
      const command: unknown = response.errorCode === 0 ? JSON.parse(request.command) : null;
      const step = textIn(command, "action");
      return command === null || RESTORE_STEPS.includes(step)
        ? [outcome("topic", textIn(command, "topic"), response, step)]
        : [];
    },
  ],
]);

/** Returns what the listeners serve. */
export function withAudit(apis: ReadonlyMap<number, AnyApi>, peers: Peers): ReadonlyMap<number, AnyApi> {
  return new Map([
    ...audited(apis, allChanges),
    ...auditApis(peers, auditHost).map((api) => [api.message.key, api] as const),
  ]);
}

/** For the znode writes that change topics, settings and users. */
export function auditedChannel(channel: ControllerChannel, trail: AuditTrail): ControllerChannel {
  return {
    async send(message, request, context) {
      const response = await channel.send(message, request, context);
      const actor = { principal: context.principal, host: context.clientHost, interface: "zookeeper" } as const;
      trail.changed(actor, message.name, kafkaChanges.get(message.name)?.(request, response) ?? []);
      return response;
    },
  };
}

function auditHost(services: Services): AuditHost {
  const produce: AuditHost["produce"] = async (clientId, records) => {
    const { produceAsNode } = await import("../broker/internode/own-produce.ts");
    await produceAsNode({ ...services, writesAudit: true }, null, clientId, {
      topic: AUDIT_TOPIC,
      partition: 0,
      records,
    });
  };
  return { ...services, produce };
}

/** When the node has joined its cluster. */
export function startAudit(services: Services, peers: Peers): void {
  services.audit?.queue?.start(async (events) =>
    (await import("../services/audit/writer.ts")).sendEvents(auditHost(services), peers, events),
  );
}
