/** One caller of the gateway: a client with its principal, and ACL checks for what is read from the image. */
import { CLUSTER_NAME, type Operation, type ResourceType } from "../../../../protocol/acls.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Message } from "../../../../protocol/message.ts";
import type { Api } from "../../../broker/apis/handler/api.ts";
import type { Caller } from "../../../broker/apis/handler/local-call.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import { allows, authorizationErrors } from "../../../broker/apis/security/access.ts";
import { asNode, type NodeClientOptions, nodeClient } from "../../../broker/internode/node-client.ts";
import type { Peers } from "../../../broker/internode/peers.ts";
import type { MetadataImage } from "../../../broker/metadata/image.ts";
import { LAG_MONITOR_CLIENT_ID } from "../../../broker/partition/traffic.ts";
import type { Client } from "../../../client/client.ts";
import { BatchWriter } from "../../../client/producer/batch-writer.ts";
import { ClientProperties } from "../../../client/properties.ts";
import type { PartitionBatch } from "../../../client/requests/produce.ts";
import { limits } from "../../../common/http/limits.ts";
import { Throttles } from "./throttles.ts";

/** The client's admin calls make one attempt: the HTTP caller decides about a retry. */
const properties = new ClientProperties([
  ["default.api.timeout.ms", "0"],
  ["request.timeout.ms", String(limits.timeoutMs)],
]);

/** A write waits `retryMs` for a producer id, a new leader or a new connection. */
const writeOptions = { retryMs: 5_000, graceMs: 10_000 };

/** Opens the sessions of one gateway, which share their throttle times and producer ids. */
export function sessionsOf(services: Services, peers: Peers, ownsRegistry = false): (caller: Caller) => Session {
  const throttles = new Throttles(services.clock);
  const writer = new BatchWriter();
  return (caller) =>
    new Session({ services, peers, caller, throttle: throttles.of(caller.principal) }, writer, ownsRegistry);
}

export class Session {
  readonly services: Services;
  readonly caller: Caller;
  readonly peers: Peers;
  /** Its requests throw TooManyRequests while the caller is throttled. */
  readonly client: Client;
  readonly #options: NodeClientOptions & { readonly peers: Peers };
  readonly ownsRegistry: boolean;
  readonly #writer: BatchWriter;

  constructor(options: NodeClientOptions & { readonly peers: Peers }, writer: BatchWriter, ownsRegistry = false) {
    this.ownsRegistry = ownsRegistry;
    this.services = options.services;
    this.peers = options.peers;
    this.caller = options.caller;
    this.client = nodeClient({ ...options, properties });
    this.#options = options;
    this.#writer = writer;
  }

  /** The node itself: without ACLs, quotas and metrics. */
  static own(services: Services, peers: Peers): Session {
    return new Session({ ...asNode(services, LAG_MONITOR_CLIENT_ID), peers }, new BatchWriter());
  }

  /** The same caller under another authorizer, with fetches that `afterFetch` masks. */
  masked(authorizer: Services["authorizer"], afterFetch: NonNullable<NodeClientOptions["afterFetch"]>): Session {
    return new Session(
      { ...this.#options, services: { ...this.services, authorizer }, afterFetch },
      this.#writer,
      this.ownsRegistry,
    );
  }

  /** Only this session's client masks, so its records must not be scanned on another thread or broker. */
  get isMasked(): boolean {
    return this.#options.afterFetch !== undefined;
  }

  /** Another client of this caller, with the same quotas. The caller closes it. */
  openClient(own: ClientProperties, peers = this.peers): Client {
    return nodeClient({ ...this.#options, peers, properties: own });
  }

  get image(): MetadataImage {
    return this.services.image();
  }

  get liveBrokers(): number[] {
    return [...this.image.brokers.values()].flatMap(({ id, fenced }) => (fenced ? [] : id)).sort((a, b) => a - b);
  }

  /** For filtering: a denial is not logged. */
  may(operation: Operation, resource: ResourceType, name = CLUSTER_NAME): boolean {
    return allows(this.services, this.caller, operation, resource, name, true);
  }

  /** @throws KafkaError */
  require(operation: Operation, resource: ResourceType, name = CLUSTER_NAME): void {
    if (allows(this.services, this.caller, operation, resource, name)) return;
    const message = `${this.caller.principal} lacks ${operation} permission on ${resource} ${name}.`;
    throw new KafkaError(authorizationErrors[resource], message);
  }

  /** At this node. @throws TooManyRequests */
  call<Request, Response>({ message }: Api<Request, Response>, request: Request): Promise<Response> {
    return this.client.send(this.services.nodeId, message, request);
  }

  /** Lists from every live broker. */
  async callAll<Request, Response extends { readonly errorCode: number }>(
    message: Message<Request, Response>,
    request: Request,
  ): Promise<{ responses: [brokerId: number, response: Response][]; missingBrokers: number[] }> {
    const all = await Promise.all(
      this.liveBrokers.map(
        async (id): Promise<[number, Response]> => [id, await this.client.send(id, message, request)],
      ),
    );
    return {
      responses: all.filter(([, { errorCode }]) => errorCode === 0),
      missingBrokers: all.flatMap(([id, { errorCode }]) => (errorCode === 0 ? [] : id)),
    };
  }

  /** Idempotent, with acks=all and at most one batch for each partition. A base offset or an error for each. */
  write(batches: readonly PartitionBatch[]): Promise<(number | KafkaError)[]> {
    return this.#writer.write(this.client, batches, writeOptions);
  }

  sleep(delayMs: number): Promise<void> {
    return this.client.sleep(delayMs);
  }
}
