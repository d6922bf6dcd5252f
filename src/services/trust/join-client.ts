/** The joining machine's side of the join port. */
import * as v from "valibot";
import { KafkaError } from "../../../protocol/errors.ts";
import { ClientError, formatAddress } from "../../client/errors.ts";
import { probe } from "../../client/network/probe.ts";
import type { JoinApplication } from "./admission.ts";
import { memberWith } from "./changes.ts";
import { askPinned, type ExchangePorts, NoResponse } from "./exchange.ts";
import type { KeyAndCertificate } from "./identity.ts";
import type { JoinCheck, JoinRequest } from "./join-server.ts";
import { stateAt } from "./member-states.ts";
import { portOffsets, stateSchema, type TrustState } from "./state.ts";
import { type JoinToken, type PinnedNode, pinOf } from "./token.ts";

const CHECK_MS = 15_000;
const JOIN_MS = 60_000;
const CLOCK_DIFFERENCE_MS_MAX = 10_000;
const OTHER_CA = "The cluster has another CA than the token names. Make another token with odradek invite.";

type Application = Omit<JoinApplication, "secret">;

export class JoinClient {
  readonly #ports: ExchangePorts;
  readonly #token: JoinToken;

  constructor(ports: ExchangePorts, token: JoinToken) {
    this.#ports = ports;
    this.#token = token;
  }

  /** Null unless one of the token's nodes counts this key as a member. It does not use the secret. */
  async stateFor(identity: KeyAndCertificate): Promise<TrustState | null> {
    const states = await Promise.all(this.#token.nodes.map((node) => stateAt(this.#ports, node, identity)));
    return states.find((state) => state !== null && memberWith(state, identity.certificate)) ?? null;
  }

  /** Checks the clock, and the connections to and from every running node. Nothing changes. @throws ClientError */
  async check(application: Application, nonce: string): Promise<void> {
    const request: JoinRequest = { action: "check", ...application, secret: this.#token.secret, nonce };
    const { nowMs, caPin, running } = (await this.#askAny(this.#token.nodes, request, CHECK_MS)) as JoinCheck;
    const aheadMs = this.#ports.clock.nowMs() - nowMs;
    if (caPin !== this.#token.caPin) throw new ClientError(OTHER_CA);
    if (Math.abs(aheadMs) > CLOCK_DIFFERENCE_MS_MAX) {
      const difference = `${Math.round(Math.abs(aheadMs) / 1_000)} s ${aheadMs > 0 ? "ahead of" : "behind"}`;
      throw new ClientError(`This machine's clock is ${difference} the cluster's. Synchronize them, as with NTP.`);
    }
    for (const node of running) {
      await this.#askAny([node], request, CHECK_MS);
      for (const offset of [portOffsets.controller, portOffsets.nodes]) {
        const address = { host: node.host, port: node.port + offset };
        if ((await probe(this.#ports.net, this.#ports.clock, address)) === "listening") continue;
        throw new ClientError(
          `Cannot connect to the node at ${formatAddress(address)}. Open that port to this machine.`,
        );
      }
    }
  }

  /** Uses the token up. @throws ClientError */
  async join(application: Application, identity: KeyAndCertificate): Promise<TrustState> {
    const { secret, nodes, caPin } = this.#token;
    const request: JoinRequest = { action: "join", ...application, secret, certificate: identity.certificate };
    const state = await this.#askAny(nodes, request, JOIN_MS).then(
      (result) => v.parse(stateSchema, result),
      // The response may have been lost after the token was used.
      async (failure) => (await this.stateFor(identity)) ?? Promise.reject(failure),
    );
    if (!state.cas.map(pinOf).includes(caPin)) throw new ClientError(OTHER_CA);
    return state;
  }

  async #askAny(nodes: readonly PinnedNode[], request: JoinRequest, timeoutMs: number): Promise<unknown> {
    const causes: string[] = [];
    for (const node of nodes) {
      try {
        return await askPinned(this.#ports, node, request, { timeoutMs });
      } catch (failure) {
        if (failure instanceof NoResponse) causes.push(`${failure.message}.`);
        else if (!(failure instanceof KafkaError)) throw failure;
        else if (failure.error === "INVALID_REQUEST") throw new ClientError(failure.message);
        else causes.push(`${node.host}: ${failure.message}`);
      }
    }
    throw new ClientError(`Cannot join. ${causes.join(" ")} Check the nodes, their names and the firewall.`);
  }
}
