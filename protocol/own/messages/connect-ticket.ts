/**
 * ConnectTicket, an API of Odradek's own. A caller of a Connect worker's REST API gets a ticket from a broker, and the
 * worker has that broker check it. So any login of the cluster works, also a node's key, and needs no password.
 */
import { newConnectTicket } from "../../generated/own/connect-ticket.ts";
import type { Reply } from "./json-reply.ts";

export interface ConnectTicketRequest {
  /** The method and the path of the one HTTP request for which the ticket is valid. */
  readonly request: string;
  /** Without it, the result is a new ticket. With it, the result is its `WorkerCaller`. */
  readonly ticket?: string;
  /** The result is a `WorkerPolicy` instead. Brokers up to 1.0.0-rc.3 ignore it, and return a ticket. */
  readonly describesPolicy?: boolean;
}

export interface WorkerPolicy {
  /** The cluster is one of `odradek init`, so its workers require a login also on a listener that their file names. */
  readonly requiresLogin: boolean;
}

export interface WorkerCaller {
  readonly principal: string;
  /** It has Alter on the cluster, or is the worker's own principal. */
  readonly isAllowed: boolean;
}

export const ConnectTicket = newConnectTicket<ConnectTicketRequest, Reply>();

/** The broker that has issued a ticket. NaN for any other text. */
export const issuerOf = (ticket: string): number => Number(/^(\d{1,10})\./.exec(ticket)?.[1]);
