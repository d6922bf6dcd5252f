/** Serves the join port: checks and admits machines that have a token, and sends members the trust state. */
import * as v from "valibot";
import { BoundedMap } from "../../../base/bounded-map.ts";
import type { Link, LinkEvents, Listener, TlsServer } from "../../../base/ports.ts";
import { stackOf } from "../../../base/stack.ts";
import { code, KafkaError } from "../../../protocol/errors.ts";
import type { Reply } from "../../../protocol/own/messages/json-reply.ts";
import { failedLogin, OK } from "../../common/audit/event.ts";
import { FailedLogins } from "../../common/security/failed-logins.ts";
import type { TrustParts } from "./administration.ts";
import {
  admit,
  applicationSchema,
  directoriesOfNode,
  isRunning,
  type JoinApplication,
  nodesWithoutData,
} from "./admission.ts";
import { INVALID_TOKEN, invitationFor, memberWith, withMember } from "./changes.ts";
import { changeTrust, committedState } from "./committed.ts";
import { exchangeLine, JsonLine, tlsAs } from "./exchange.ts";
import { checkedNodeCertificate } from "./identity.ts";
import type { MemberTrust } from "./local-trust.ts";
import { type Invitation, portOffsets, refusal, type TrustState, tokenIdOf } from "./state.ts";
import { type PinnedNode, pinned, pinOf } from "./token.ts";

const REQUEST_BYTES_MAX = 4_096;
/** For the handshake and the request. */
const REQUEST_MS = 5_000;
const RESPONSE_MS = 60_000;
const PROBE_MS = 4_000;
const CONNECTIONS_MAX = 256;
const CONNECTIONS_PER_ADDRESS_MAX = 16;
const WRONG_TOKENS_MAX = 10;
const WRONG_TOKENS_WINDOW_MS = 60_000;
const ADDRESSES_REMEMBERED = 10_000;

const requestSchema = v.variant("action", [
  v.object({ action: v.literal("state") }),
  /** The machine listens on its ports, and sends the nonce on each. Nothing changes. */
  v.object({ action: v.literal("check"), ...applicationSchema.entries, nonce: v.string() }),
  v.object({ action: v.literal("join"), ...applicationSchema.entries, certificate: v.string() }),
]);

export type JoinRequest = v.InferOutput<typeof requestSchema>;

export interface JoinCheck {
  readonly nowMs: number;
  readonly caPin: string;
  readonly running: readonly PinnedNode[];
}

/** @throws ListenError */
export async function serveJoins(parts: TrustParts, release: string): Promise<Listener> {
  const { local, ports, settings } = parts;
  const server = new JoinServer(parts, release);
  const tlsByMembers = new WeakMap<MemberTrust, TlsServer>();
  const tls = (): TlsServer =>
    tlsByMembers.getOrInsertComputed(local.members, ({ trusted, isTrustedChain }) => ({
      ...tlsAs(local.identity),
      trusted,
      isTrustedChain,
      clientAuth: "requested",
    }));
  const listener = await ports.net.listen(settings.joinAddress, (link) => server.accept(link), tls);
  const close = (): void => {
    listener.close();
    server.closeConnections();
  };
  return { port: listener.port, close };
}

class JoinServer {
  readonly #parts: TrustParts;
  readonly #release: string;
  readonly #links = new Set<Link>();
  readonly #wrongTokens = new BoundedMap<string, { count: number; readonly endMs: number }>(ADDRESSES_REMEMBERED);
  readonly #failedLogins: FailedLogins;

  constructor(parts: TrustParts, release: string) {
    this.#parts = parts;
    this.#release = release;
    this.#failedLogins = new FailedLogins(parts.ports.clock, (line) => parts.ports.logger.warn(line));
  }

  accept(link: Link): LinkEvents {
    const { clock } = this.#parts.ports;
    const ofAddress = [...this.#links].filter(({ remote }) => remote.host === link.remote.host);
    if (this.#links.size >= CONNECTIONS_MAX || ofAddress.length >= CONNECTIONS_PER_ADDRESS_MAX) {
      link.destroy();
      return { data() {}, drain() {}, closed() {} };
    }
    this.#links.add(link);
    let cancel = clock.after(REQUEST_MS, () => link.destroy());
    const closeAfter = (delayMs: number): void => {
      cancel();
      if (this.#links.has(link)) cancel = clock.after(delayMs, () => link.destroy());
    };
    const line = new JsonLine(link, REQUEST_BYTES_MAX, async (request) => {
      closeAfter(RESPONSE_MS);
      line.send(await this.#reply(request, link));
      closeAfter(REQUEST_MS);
    });
    const closed = (): void => {
      cancel();
      this.#links.delete(link);
    };
    return { data: line.data, drain: line.drain, closed };
  }

  closeConnections(): void {
    for (const link of this.#links) link.destroy();
  }

  async #reply(request: unknown, link: Link): Promise<Reply> {
    try {
      if (!v.is(requestSchema, request)) throw refusal("The request is not valid. Use the cluster's release.");
      return { errorCode: 0, result: await this.#serve(request, link) };
    } catch (failure) {
      if (failure instanceof KafkaError) return { errorCode: code(failure.error), errorMessage: failure.message };
      this.#parts.ports.logger.error(`Failed to serve a request on the join port: ${stackOf(failure)}`);
      return { errorCode: code("UNKNOWN_SERVER_ERROR") };
    }
  }

  #serve(request: JoinRequest, link: Link): TrustState | Promise<JoinCheck | TrustState> {
    const { local, services } = this.#parts;
    if (request.action === "state") {
      if (local.members.subjects.has(link.tls?.subject ?? "")) return local.state;
      throw new KafkaError("CLUSTER_AUTHORIZATION_FAILED");
    }
    if (!services.reachesController()) throw new KafkaError("NOT_CONTROLLER", "The cluster has no active controller.");
    const invitation = this.#authenticate(request.secret, link.remote.host);
    return request.action === "check"
      ? this.#check(request, invitation, request.nonce)
      : this.#join(request, invitation, request.certificate, link.remote.host);
  }

  /** @throws KafkaError */
  #authenticate(secret: string, host: string): Invitation {
    const { services } = this.#parts;
    const ticksMs = services.clock.ticksMs();
    const earlier = this.#wrongTokens.get(host);
    const wrong = earlier && earlier.endMs > ticksMs ? earlier : { count: 0, endMs: ticksMs + WRONG_TOKENS_WINDOW_MS };
    if (wrong.count >= WRONG_TOKENS_MAX) throw refusal("This address has sent too many wrong tokens. Wait a minute.");
    const invitation = invitationFor(committedState(services), secret, services.clusterClock.nowMs());
    if (invitation !== undefined) return invitation;
    this.#wrongTokens.set(host, wrong).count++;
    this.#failedLogins.log(`Refused a join from ${host}`, "the token is not valid");
    services.audit?.noted(failedLogin({ host, interface: "kafka", listener: "JOIN" }, "join token"));
    throw refusal(INVALID_TOKEN);
  }

  async #check(application: JoinApplication, invitation: Invitation, nonce: string): Promise<JoinCheck> {
    const { services, ports } = this.#parts;
    const [state, image] = [committedState(services), services.image()];
    admit({ state, image, release: this.#release }, invitation, application);
    const { host } = application;
    const probes = [portOffsets.controller, portOffsets.nodes, portOffsets.join].map(async (offset) => {
      const port = application.port + offset;
      const received = await exchangeLine(ports, { host, port }, undefined, PROBE_MS);
      if (received !== nonce) throw new Error(`${host} is another machine there`);
    });
    await Promise.all(probes).catch((failure: Error) => {
      throw refusal(
        `Node ${services.nodeId} cannot connect back to this machine: ${failure.message}. Open the port in the ` +
          "firewall, or give --host a name or address that the other nodes can reach.",
      );
    });
    const running = state.members.filter(({ id }) => isRunning(image, id)).map(pinned);
    return { nowMs: services.clusterClock.nowMs(), caPin: pinOf(state.cas[0] as string), running };
  }

  async #join(application: JoinApplication, invitation: Invitation, pem: string, from: string): Promise<TrustState> {
    const { services, local } = this.#parts;
    const { host, port, secret } = application;
    const certificate = checkedNodeCertificate(pem);
    if (certificate === null) throw refusal("The certificate is not one that odradek join makes.");
    const actor = { principal: invitation.principal, host: from, interface: "kafka", listener: "JOIN" } as const;
    const details = `${host} with token ${tokenIdOf(invitation)}`;
    const audit = (resource: string, result: string): void =>
      services.audit?.changed(actor, "JoinCluster", [{ resourceType: "trust", resource, details, result }]);
    const joined = await changeTrust(services, (state) => {
      const open = invitationFor(state, secret, services.clusterClock.nowMs());
      if (open === undefined && memberWith(state, certificate) !== undefined) return state; // a response was lost
      if (open === undefined) throw refusal(INVALID_TOKEN);
      const id = admit({ state, image: services.image(), release: this.#release }, open, application);
      const image = services.image();
      const lostNodes = nodesWithoutData(image, id, application);
      const lostDirectories = lostNodes.flatMap((each) => directoriesOfNode(image, each));
      const lost = open.acceptsDataLoss && lostDirectories.length > 0 ? { lostDirectories } : {};
      return withMember(state, open, { id, host, port, certificate, ...lost }, local.identity);
    }).catch((failure) => {
      // After anything but a refusal, the change may have been committed.
      const isRefused = failure instanceof KafkaError && failure.error === "INVALID_REQUEST";
      audit("node", isRefused ? "INVALID_REQUEST" : "REQUEST_TIMED_OUT");
      throw failure;
    });
    audit(`node ${memberWith(joined, certificate)?.id}`, OK);
    return { ...joined, invitations: [] };
  }
}
