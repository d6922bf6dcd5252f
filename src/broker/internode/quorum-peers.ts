/**
 * This node's requests to the controller listeners of other nodes: Raft requests, and requests for the active
 * controller. A client's request is forwarded in an Envelope with the client's principal and address (KIP-590). The
 * node's own requests, and those of controller-only APIs, are sent directly.
 */

import { joinedBytes } from "../../../base/arrays.ts";
import { addressBytes } from "../../../base/cidr.ts";
import type { Ports } from "../../../base/ports.ts";
import { ThrottledWarnings } from "../../../base/throttled-warnings.ts";
import { Reader } from "../../../protocol/bytes/reader.ts";
import { code, errorName, KafkaError } from "../../../protocol/errors.ts";
import { readResponseHeader, requestFrame } from "../../../protocol/frame.ts";
import type { CreateTopicsResponse } from "../../../protocol/generated/create-topics.ts";
import { Envelope } from "../../../protocol/generated/envelope.ts";
import { Fetch, type FetchRequest } from "../../../protocol/generated/fetch.ts";
import type { Message } from "../../../protocol/message.ts";
import { Channel, type ChannelTraffic } from "../../client/network/channel.ts";
import { ChannelError } from "../../client/network/channel-error.ts";
import type { LiveConfig } from "../config/live.ts";
import type { ControllerContext } from "../metadata/controller/channel.ts";
import type { ControllerAddress, SendToController } from "../metadata/controller/quorum-channel.ts";
import {
  ConnectionRefusedError,
  type HostAndPort,
  type RaftNetwork,
  RequestTimeoutError,
} from "../raft/driver/host.ts";
import { principalBytes } from "../security/forwarded-principal.ts";
import { controllerLogin } from "./peer-sasl.ts";

const FRAME_SIZE_BYTES = 4;
/** The purpose of the channels for requests that are not forwarded in an Envelope. */
const CONTROLLER_PURPOSE = "controller";

export class QuorumPeers {
  readonly raftTraffic: ChannelTraffic = { requests: 0, responses: 0, bytesOut: 0, bytesIn: 0 };
  private readonly ports: Ports;
  private readonly config: LiveConfig;
  private readonly nodeId: number;
  /** By address and purpose, so that a long poll blocks no other request. */
  private readonly channels = new Map<string, Channel>();
  private readonly warnings: ThrottledWarnings;
  /** Called when the peer closes the connection to the controller. */
  onControllerLost: () => void = () => {};

  constructor(ports: Ports, config: LiveConfig, nodeId: number) {
    this.ports = ports;
    this.config = config;
    this.nodeId = nodeId;
    this.warnings = new ThrottledWarnings(ports);
  }

  closeAll(): void {
    for (const channel of this.channels.values()) channel.close();
    this.channels.clear();
  }

  /**
   * The active controller has changed or restarted. Closes the direct channels, so that their requests are retried at
   * once instead of timing out on a dead connection.
   */
  controllerChanged(): void {
    for (const [key, channel] of this.channels) {
      if (!key.endsWith(` ${CONTROLLER_PURPOSE}`)) continue;
      this.channels.delete(key);
      channel.close();
    }
  }

  /** The network of the Raft driver. */
  readonly network: RaftNetwork = {
    send: async (to, message, request) => {
      const timeoutMs = this.config.get("controller.quorum.request.timeout.ms");
      const purpose = message.key === Fetch.key ? "raft-fetch" : "raft";
      const waitMs = message.key === Fetch.key ? (request as FetchRequest).maxWaitMs : 0;
      try {
        const response = await this.channel(to, purpose).send(message, request, null, { timeoutMs, waitMs });
        this.warnOfPersistentError(`${to.host}:${to.port} refuses ${message.name}`, response);
        return response;
      } catch (error) {
        if (error instanceof ChannelError && error.failure === "refused")
          throw new ConnectionRefusedError(error.message);
        if (error instanceof ChannelError && error.failure === "timeout") throw new RequestTimeoutError(error.message);
        throw error;
      }
    },
  };

  /** For an API of Odradek's own, which ApiVersions does not list. @throws ChannelError */
  sendOwn<Request, Response>(
    to: HostAndPort,
    message: Message<Request, Response>,
    request: Request,
  ): Promise<Response> {
    const timeoutMs = this.config.get("controller.quorum.request.timeout.ms");
    return this.channel(to, "own").send(message, request, 0, { timeoutMs });
  }

  /** Warns of a persistent top-level error in Raft responses, such as INCONSISTENT_CLUSTER_ID. Raft keeps retrying. */
  private warnOfPersistentError(subject: string, response: unknown): void {
    const { errorCode = 0 } = response as { readonly errorCode?: number };
    if (errorCode === 0) this.warnings.resolved(subject);
    else this.warnings.failed(subject, errorName(errorCode));
  }

  /** Sends a broker's request, or a controller's registration, to the active controller. */
  readonly sendToController: SendToController = async (to, message, request, context, timeoutMs) => {
    try {
      const { principal } = context; // null for the node's own requests
      return principal !== null && message.listeners.includes("broker")
        ? await this.sendInEnvelope(to, message, request, { ...context, principal }, timeoutMs)
        : await this.sendDirect(to, message, request, context, timeoutMs);
    } catch (error) {
      if (!(error instanceof ChannelError)) throw error;
      if (error.failure === "unsupportedVersion") throw new KafkaError("UNSUPPORTED_VERSION", error.message);
      throw new KafkaError("NOT_CONTROLLER", error.message);
    }
  };

  private async sendDirect<Request, Response>(
    to: ControllerAddress,
    message: Message<Request, Response>,
    request: Request,
    { apiVersion }: ControllerContext,
    timeoutMs: number,
  ): Promise<Response> {
    const response = await this.channel(to, CONTROLLER_PURPOSE).send(message, request, apiVersion, { timeoutMs });
    const { errorCode, topics } = response as Partial<CreateTopicsResponse & { readonly errorCode: number }>;
    const isInactive = (errorCode ?? topics?.[0]?.errorCode) === code("NOT_CONTROLLER"); // set for all topics or none
    if (isInactive) throw new KafkaError("NOT_CONTROLLER", `Node ${to.nodeId} is not active`);
    return response;
  }

  private async sendInEnvelope<Request, Response>(
    to: ControllerAddress,
    message: Message<Request, Response>,
    request: Request,
    context: ControllerContext & { readonly principal: string },
    timeoutMs: number,
  ): Promise<Response> {
    const { apiVersion, clientId, clientHost } = context;
    const envelope = {
      requestData: bytesOf(requestFrame(message, request, apiVersion, { correlationId: 0, clientId })),
      requestPrincipal: principalBytes(context),
      clientHostAddress: addressBytes(clientHost) ?? Uint8Array.from(UNSPECIFIED_ADDRESS),
    };
    const response = await this.channel(to, "forwarding").send(Envelope, envelope, null, { timeoutMs });
    const { errorCode, responseData } = response;
    if (errorCode === code("NOT_CONTROLLER")) throw new KafkaError("NOT_CONTROLLER", `Node ${to.nodeId} is not active`);
    if (errorCode !== 0 || responseData === null) {
      throw new KafkaError("UNKNOWN_SERVER_ERROR", `The controller rejected a forwarded request: error ${errorCode}`);
    }
    const reader = new Reader(responseData);
    readResponseHeader(reader, message, apiVersion);
    return message.readResponse(reader, apiVersion);
  }

  private channel(address: HostAndPort, purpose: string): Channel {
    const key = `${address.host}:${address.port} ${purpose}`;
    const known = this.channels.get(key);
    if (known !== undefined) return known;
    const { net, clock, random } = this.ports;
    const subject = `No connection to the controller at ${address.host}:${address.port}`;
    const channel = new Channel({
      net,
      clock,
      random,
      address,
      clientId: `${purpose}-${this.nodeId}`,
      login: controllerLogin(this.config, this.ports),
      traffic: purpose.startsWith("raft") ? this.raftTraffic : undefined,
      events: {
        connected: () => this.warnings.resolved(subject),
        failed: (reason) => this.warnings.failed(subject, reason),
        disconnected: (by) => (by === "peer" && purpose === "controller" ? this.onControllerLost() : undefined),
      },
      settings: {
        inFlightMax: 100,
        probesWhenSilent: true,
        // A node learns of an election only through requests, so Raft reconnects to a restarted peer quickly.
        backoffMaxMs: purpose.startsWith("raft") ? 200 : 1_000,
        setupTimeoutMs: this.config.get("socket.connection.setup.timeout.ms"),
      },
    });
    this.channels.set(key, channel);
    return channel;
  }
}

/** Concatenates a frame's chunks, without the size prefix. */
function bytesOf(frame: readonly Uint8Array[]): Uint8Array {
  return joinedBytes(frame).subarray(FRAME_SIZE_BYTES);
}

/** The address for a host that cannot be parsed. No ACL is expected to name it. */
const UNSPECIFIED_ADDRESS = [0, 0, 0, 0];
