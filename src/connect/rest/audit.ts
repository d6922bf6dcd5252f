/** Records the changes through the REST API: in the worker's log, and with `odradek.audit.enable` through a broker. */
import type { IncomingMessage } from "node:http";
import type { Logger } from "../../../base/ports.ts";
import type { Client } from "../../client/client.ts";
import { check } from "../../client/errors.ts";
import type { Actor } from "../../common/audit/event.ts";
import { ReportAudit } from "../../common/audit/messages.ts";
import { AuditQueue, type QueueParts } from "../../common/audit/queue.ts";
import { AuditTrail } from "../../common/audit/trail.ts";
import { socketOf } from "../../common/http/socket.ts";

/** `client` is null with auditing off. `close` closes it. */
export function workerAudit(
  parts: QueueParts & { readonly logger: Logger },
  client: Client | null,
): { trail: AuditTrail; close(): Promise<void> } {
  const queue = client === null ? null : new AuditQueue(parts);
  queue?.start(async (events) => check(await (client as Client).sendToAny(ReportAudit, events)));
  const trail = new AuditTrail(parts.clock, parts.logger, queue);
  const close = async (): Promise<void> => {
    trail.flush();
    await queue?.drain();
    queue?.close();
    client?.close();
  };
  return { trail, close };
}

export const isChange = (route: string): boolean =>
  !route.startsWith("GET ") && !/\/(validate|comparisons)$/.test(route);

/** Without a `principal`, the caller is the subject of its certificate. */
export function restActor(request: IncomingMessage, principal?: string): Actor {
  const { link } = socketOf(request);
  const forwardedFor = request.headers["x-forwarded-for"];
  return {
    principal: principal ?? `User:${link.tls?.subject ?? "ANONYMOUS"}`,
    host: link.remote.host,
    forwardedFor: forwardedFor?.toString(),
    interface: "connect",
  };
}
