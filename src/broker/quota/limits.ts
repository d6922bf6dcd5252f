/** Finds the most specific quota that applies to a client, as Kafka's ClientQuotaManager does. */
import { type MetadataImage, quotaEntityKey } from "../metadata/image.ts";

export type QuotaName = "producer_byte_rate" | "consumer_byte_rate" | "request_percentage" | "controller_mutation_rate";
export type Quotas = MetadataImage["clientQuotas"];

export interface Client {
  /** As "User:alice". */
  readonly principal: string;
  readonly clientId: string | null;
}

export interface Limit {
  readonly perSecond: number;
  /** Clients with the same holder share the quota. */
  readonly holder: string;
}

/** Each is empty if the quota is shared across it. A client id may itself contain a NUL. */
export function namesOf(holder: string): { readonly user: string; readonly clientId: string } {
  const [user = ""] = holder.split("\0", 1);
  return { user, clientId: holder.slice(user.length + 1) };
}

/** The default entity, which applies to every user or client id without its own quota. */
const DEFAULT_ENTITY = null;

/** Null if the client has no quota of this type. */
export function limitOf(quotas: Quotas, name: QuotaName, { principal, clientId }: Client): Limit | null {
  const user = principal.slice(principal.indexOf(":") + 1);
  const id = clientId ?? "";
  const isNamed = id !== ""; // only user quotas apply to a client without an id
  const [pair, wholeUser, everyUser] = [isNamed ? `${user}\0${id}` : null, `${user}\0`, isNamed ? `\0${id}` : null];
  const inOrder: readonly (readonly [entity: Readonly<Record<string, string | null>>, holder: string | null])[] = [
    [{ user, "client-id": id }, pair],
    [{ user, "client-id": DEFAULT_ENTITY }, pair],
    [{ user }, wholeUser],
    [{ user: DEFAULT_ENTITY, "client-id": id }, pair],
    [{ user: DEFAULT_ENTITY, "client-id": DEFAULT_ENTITY }, pair],
    [{ user: DEFAULT_ENTITY }, wholeUser],
    [{ "client-id": id }, everyUser],
    [{ "client-id": DEFAULT_ENTITY }, everyUser],
  ];
  for (const [entity, holder] of inOrder) {
    if (holder === null) continue;
    const perSecond = quotas.get(quotaEntityKey(new Map(Object.entries(entity))))?.quotas.get(name);
    if (perSecond !== undefined && perSecond > 0) return { perSecond, holder }; // Kafka stores NaN, too
  }
  return null;
}
