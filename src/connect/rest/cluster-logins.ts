/**
 * The REST API of a worker that has Kafka credentials takes the cluster's logins, because a caller can use those
 * credentials. A caller sends a password, with which the worker logs in to a broker, or a ticket of a broker.
 */
import { hash } from "node:crypto";
import { messageOf } from "../../../base/message-of.ts";
import { operations } from "../../../protocol/acls.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { DescribeCluster } from "../../../protocol/generated/describe-cluster.ts";
import {
  ConnectTicket,
  issuerOf,
  type WorkerCaller,
  type WorkerPolicy,
} from "../../../protocol/own/messages/connect-ticket.ts";
import { resultOf } from "../../../protocol/own/messages/json-reply.ts";
import type { Client } from "../../client/client.ts";
import { check, isRejection } from "../../client/errors.ts";
import { ChannelError } from "../../client/network/channel-error.ts";
import type { ClientProperties } from "../../client/properties.ts";
import { formatJaas, parseJaas } from "../../common/config/jaas.ts";
import { Capacity, limits } from "../../common/http/limits.ts";
import type { RawConfig } from "../api/settings.ts";
import type { Authentication } from "./listener.ts";
import { RestError } from "./routes.ts";

type Connect = (overrides?: RawConfig) => Promise<Client>;

const SETTING = "odradek.connect.login.required";
const CLIENT_PREFIXES = ["", "producer.", "consumer.", "admin."];
const PASSWORD_MECHANISMS = ["SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"];
const BROKER_ENDPOINTS = 1;
const DESCRIBE_CLUSTER = {
  includeClusterAuthorizedOperations: true,
  endpointType: BROKER_ENDPOINTS,
  includeFencedBrokers: false,
};
/** A changed password or ACL applies after this time. */
const REMEMBERED_MS = 5_000;
const REMEMBERED_MAX = 100;
const TIMEOUT_MS = 10_000;
/** A broker that closes the connection at this many requests for the policy in a row does not have the API. */
const CLOSINGS_MAX = 3;

/** `clusterRequires` is asked only if the worker's settings leave it open. */
export async function requiresClusterLogin(
  properties: ClientProperties,
  clusterRequires: () => Promise<boolean>,
): Promise<boolean> {
  const hasCredentials = CLIENT_PREFIXES.some((prefix) => {
    const protocol = properties.string(`${prefix}security.protocol`)?.toUpperCase() ?? "";
    const key = properties.string(`${prefix}ssl.keystore.location`) || properties.string(`${prefix}ssl.keystore.key`);
    return protocol.startsWith("SASL") || (protocol === "SSL" && Boolean(key));
  });
  const isOpenedAsInApache = properties.string("listeners") !== undefined && !properties.string(SETTING);
  if (hasCredentials && isOpenedAsInApache) return await clusterRequires();
  return properties.boolean(SETTING, true) && hasCredentials;
}

/** False for Apache's brokers. A network fault does not pass for one of those, which would open the REST API. */
async function clusterRequiresLogin(client: Client): Promise<boolean> {
  const ask = async (): Promise<boolean> => {
    const nodeId = (await client.metadata([])).brokers[0]?.nodeId ?? -1;
    for (let closings = 0; closings < CLOSINGS_MAX; closings++) {
      await client.send(nodeId, DescribeCluster, DESCRIBE_CLUSTER);
      try {
        const reply = await client.send(nodeId, ConnectTicket, { request: "", describesPolicy: true });
        return resultOf<Partial<WorkerPolicy>>(reply).requiresLogin ?? true;
      } catch (failure) {
        const isClosing = failure instanceof ChannelError && failure.failure === "disconnected" && failure.sent;
        if (!isClosing || failure.followsTimeout) throw failure;
      }
    }
    return false;
  };
  return await client.retry(ask);
}

/** Undefined if the worker requires none. `client` is the worker's, and has had a response of the cluster. */
export async function clusterLoginsOf(client: Client, connect: Connect): Promise<ClusterLogins | undefined> {
  const { properties, clusterId } = client;
  if (!(await requiresClusterLogin(properties, () => clusterRequiresLogin(client)))) return undefined;
  return new ClusterLogins(clusterId ?? "", properties, connect);
}

export class ClusterLogins implements Authentication {
  readonly challenge: string;
  readonly rejection =
    "Log in as an administrator of the Kafka cluster, or as this worker's user. If they have no passwords, " +
    `give the worker users of its own with rest.extension.classes, or set ${SETTING}=false.`;
  readonly #properties: ClientProperties;
  readonly #connect: Connect;
  readonly #checks = new Capacity(limits.passwordChecks, "concurrent logins");
  /** By the hash of the credentials. */
  readonly #remembered = new Map<string, { readonly caller: Promise<WorkerCaller | null>; readonly endMs: number }>();
  #ownClient: Promise<Client> | undefined;

  constructor(clusterId: string, properties: ClientProperties, connect: Connect) {
    this.challenge = `Bearer realm="${encodeURIComponent(clusterId)}"`;
    this.#properties = properties;
    this.#connect = connect;
  }

  async principalOf(header: string, request: string): Promise<string | null> {
    const [, scheme = "", credentials = ""] = /^(basic|bearer) +(\S+)$/i.exec(header) ?? [];
    if (scheme === "") return null;
    // DuckDB sends only tokens to an Iceberg catalog, so USER:PASSWORD is one too. A ticket has no colon.
    const isBasic = scheme.toLowerCase() === "basic";
    const caller = await (isBasic || credentials.includes(":")
      ? this.#ofPassword(isBasic ? credentials : Buffer.from(credentials).toString("base64"))
      : this.#ofTicket(credentials, request));
    if (caller === null || caller.isAllowed) return caller?.principal ?? null;
    throw new RestError(403, `${caller.principal} needs Alter on the Kafka cluster, or must be this worker's user.`);
  }

  async close(): Promise<void> {
    (await this.#ownClient?.catch(() => null))?.close();
  }

  async #ofTicket(ticket: string, request: string): Promise<WorkerCaller | null> {
    const issuer = issuerOf(ticket);
    if (Number.isNaN(issuer)) return null;
    this.#ownClient ??= this.#connect();
    const client = await this.#ownClient;
    const ask = async (): Promise<WorkerCaller> =>
      resultOf(await client.send(issuer, ConnectTicket, { ticket, request }, { timeoutMs: TIMEOUT_MS }));
    // The second attempt is for a connection that the broker has closed as idle.
    return await client.retry(ask, { retries: 1 }).catch((failure) => {
      if (failure instanceof KafkaError && failure.error === "SASL_AUTHENTICATION_FAILED") return null;
      throw unavailable(failure);
    });
  }

  async #ofPassword(encoded: string): Promise<WorkerCaller | null> {
    const key = hash("sha256", encoded);
    const known = this.#remembered.get(key);
    if (known !== undefined && performance.now() < known.endMs) return await known.caller;
    const [, user, password] = /^([^:\0]+):([^\0]+)$/.exec(Buffer.from(encoded, "base64").toString()) ?? [];
    if (user === undefined || password === undefined) return null;
    if (this.#remembered.size >= REMEMBERED_MAX) this.#remembered.clear();
    const caller = this.#checks.during(() => this.#logIn(user, password));
    this.#remembered.set(key, { caller, endMs: performance.now() + REMEMBERED_MS });
    const found = await caller.catch(() => null);
    if (found === null) this.#remembered.delete(key);
    return await caller;
  }

  async #logIn(user: string, password: string): Promise<WorkerCaller | null> {
    const properties = this.#properties;
    // Without SASL the broker would take any password, and see the worker's own certificate.
    if (!properties.string("security.protocol")?.toUpperCase().startsWith("SASL")) return null;
    const own = properties.string("sasl.mechanism");
    const options = new Map(Object.entries({ username: user, password }));
    for (const mechanism of PASSWORD_MECHANISMS.toSorted((a, b) => Number(b === own) - Number(a === own))) {
      const client = await this.#connect({
        "sasl.mechanism": mechanism,
        "sasl.jaas.config": formatJaas({ module: "org.apache.kafka.common.security.scram.ScramLoginModule", options }),
        "sasl.client.callback.handler.class": "",
        "sasl.login.callback.handler.class": "",
        "request.timeout.ms": `${TIMEOUT_MS}`,
      });
      try {
        const mayAlter = await mayAlterCluster(client);
        return { principal: `User:${user}`, isAllowed: mayAlter || user === ownUserOf(properties) };
      } catch (failure) {
        if (!isRejection(failure)) throw unavailable(client.explain(failure));
      } finally {
        client.close();
      }
    }
    return null;
  }
}

async function mayAlterCluster(client: Client): Promise<boolean> {
  const response = await client.sendToAny(DescribeCluster, DESCRIBE_CLUSTER);
  check(response);
  return (response.clusterAuthorizedOperations & (1 << operations.ALTER)) !== 0;
}

function ownUserOf(properties: ClientProperties): string | undefined {
  const jaas = properties.string("sasl.jaas.config");
  return jaas === undefined ? undefined : parseJaas(jaas).options.get("username");
}

const unavailable = (failure: unknown): RestError =>
  new RestError(503, `The worker cannot check the login with the Kafka cluster: ${messageOf(failure)}`);
