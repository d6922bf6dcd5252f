/** Serves ConnectTicket. Any client may get a ticket, which says who it is and whether it may alter the cluster. */
import { CLUSTER_NAME } from "../../../../protocol/acls.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { ConnectTicket } from "../../../../protocol/own/messages/connect-ticket.ts";
import type { Reply } from "../../../../protocol/own/messages/json-reply.ts";
import { type AnyApi, ownApi } from "../../../broker/apis/handler/api.ts";
import { allows, inHandler } from "../../../broker/apis/security/access.ts";

export const connectTicket: AnyApi = ownApi({
  message: ConnectTicket,
  access: [inHandler("CLUSTER", "ALTER")],
  errorResponse: (_, errorCode, errorMessage): Reply => ({ errorCode, errorMessage }),
  async handle(services, body, context): Promise<Reply> {
    const { request, ticket = null } = body ?? {};
    if (typeof request !== "string" || (ticket !== null && typeof ticket !== "string"))
      throw new KafkaError("INVALID_REQUEST", "The request and the ticket must be strings.");
    if (body.describesPolicy === true) {
      return { errorCode: 0, result: { requiresLogin: Boolean(services.config.get("odradek.certificates.dir")) } };
    }
    const { checkTicket, issueTicket } = await import("./tickets.ts");
    const { principal } = context;
    if (ticket !== null) return { errorCode: 0, result: checkTicket(services, ticket, request, principal) };
    const mayAlterCluster = allows(services, context, "ALTER", "CLUSTER", CLUSTER_NAME, true);
    return { errorCode: 0, result: issueTicket(services, { principal, mayAlterCluster }, request) };
  },
});
