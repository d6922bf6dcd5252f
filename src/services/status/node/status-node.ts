/** Puts the parts of the status together in a node, and routes the requests for them. It is loaded on first use. */
import { messageOf } from "../../../../base/message-of.ts";
import type { Net } from "../../../../base/ports.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { BackupReport, StatusCommand } from "../../../../protocol/own/messages/alter-status.ts";
import { resultOf } from "../../../../protocol/own/messages/json-reply.ts";
import type { Client } from "../../../client/client.ts";
import { deliver } from "../notifications/delivery.ts";
import { Notifier } from "../notifications/notifier.ts";
import { channelsToServe } from "../notifications/sender.ts";
import type { NodeStanding, NotificationChannel } from "../verdict/facts.ts";
import { ApplicationWatch } from "./application-watch.ts";
import { NodeReporter, type ReporterParts } from "./node-reporter.ts";
import { PeerLinks, type PeerPorts } from "./peer-links.ts";
import { PolicyWatch } from "./policy-watch.ts";
import { within } from "./slow-check.ts";
import { recordBackup, silence, unscheduleBackup } from "./state-commands.ts";
import { stateSettings, writeState } from "./state-settings.ts";
import type { PeerQuery, QueryPeer } from "./status-peer.ts";
import { hostOf, StatusService } from "./status-service.ts";
import { StoredState } from "./stored-state.ts";

const WAIT_MS = 5_000;

export interface StatusNodeParts extends ReporterParts {
  readonly peerPorts: PeerPorts;
  readonly net: Pick<Net, "ask">;
  /** Acts as the node itself. `close` closes it. */
  readonly client: Client;
}

export class StatusNode {
  readonly reporter: NodeReporter;
  readonly service: StatusService;
  readonly notifier: Notifier;
  readonly #parts: StatusNodeParts;
  readonly #links: PeerLinks;
  readonly #applications: ApplicationWatch;
  readonly #state: StoredState;

  constructor(parts: StatusNodeParts) {
    const { services, client, history } = parts;
    const { clock, logger, config, clusterId, nodeId } = services;
    const links = new PeerLinks(services, parts.peerPorts);
    const state = new StoredState(stateSettings(services, this.#query));
    this.#parts = parts;
    this.#links = links;
    this.#state = state;
    this.#applications = new ApplicationWatch(services, client, this.#query, () => this.#state.list("sent"));
    this.reporter = new NodeReporter(parts, links, {
      applications: () => this.#applications.check(),
      standing: () => this.#standing(),
      deliveryFailures: () => this.notifier.failures,
    });
    const policies = new PolicyWatch(services, client);
    this.service = new StatusService({
      services,
      history,
      links,
      state,
      policies,
      reporter: this.reporter,
      standingOf: this.#standingOf,
    });
    this.notifier = new Notifier({
      clock,
      logger,
      urlOf: (channel) =>
        (channel === "ping"
          ? config.get("odradek.notifications.ping.url")
          : config.get("odradek.notifications.webhook.url")) ?? "",
      delayMs: () => config.get("odradek.notifications.delay.ms"),
      origin: () => {
        const clusterName = config.get("odradek.cluster.name");
        return { clusterId, clusterName, nodeId, host: hostOf(services, nodeId) ?? "", timeMs: clock.nowMs() };
      },
      ownChannels: () => this.#ownChannels(),
      verdict: async () => {
        // With a short delay, a result must not be reused for so long that it alone makes a finding last.
        const isFresh = config.get("odradek.notifications.delay.ms") < 30_000;
        const verdict = await this.service.verdict({ isFresh, waitMs: WAIT_MS, connection: "" });
        return { ...verdict, silences: state.list("silence") };
      },
      deliver: (url, json) => deliver(parts.net, url, json),
      announced: () => state.list("sent"),
      store: (changes) => state.change("sent", changes),
    });
  }

  async respond(query: PeerQuery): Promise<unknown> {
    if (query?.action === "standing") return this.#standing();
    if (query?.action === "waiting" && Array.isArray(query.positions))
      return this.#applications.waitingSince(query.positions);
    if (query?.action === "coordinated" && [query.producerIds, query.partitions].every(Array.isArray))
      return this.#applications.coordinated(query.producerIds, query.partitions);
    if (query?.action === "store" && Array.isArray(query.changes) && query.changes.every(isStateChange))
      return writeState(this.#parts.services, query.changes);
    throw new KafkaError("INVALID_REQUEST", "This is no valid StatusPeer request.");
  }

  async run(command: StatusCommand): Promise<unknown> {
    const nowMs = this.#parts.services.clock.nowMs();
    if (command?.action === "silence") return silence(this.#state, command.subject, command.durationMs, nowMs);
    if (command?.action === "unschedule") return unscheduleBackup(this.#state, command.subject);
    if (command?.action === "test") return this.notifier.test();
    throw new KafkaError("INVALID_REQUEST", "This is no valid AlterStatus request.");
  }

  recordBackup(report: BackupReport, principal: string): Promise<void> {
    return recordBackup(this.#state, report, principal, this.#parts.services.clock.nowMs());
  }

  /** This node follows the quorum again. If that cannot be stored, its next startup tries again. */
  removeStopNotice(): void {
    const { nodeId, logger } = this.#parts.services;
    this.#state
      .change("stopped", [[String(nodeId), null]])
      .catch((failure: unknown) =>
        logger.warn(`Failed to remove the notice of this node's stop: ${messageOf(failure)}`),
      );
  }

  close(): void {
    this.notifier.stop();
    this.#links.close();
    this.#parts.client.close();
  }

  readonly #query: QueryPeer = async (id, query) => {
    const isOwn = id === this.#parts.services.nodeId;
    return resultOf(isOwn ? { errorCode: 0, result: await this.respond(query) } : await this.#links.query(id, query));
  };

  readonly #standingOf = (id: number, waitMs = WAIT_MS): Promise<NodeStanding | undefined> => {
    const asked = this.#query(id, { action: "standing" }).catch(() => undefined);
    return within(this.#parts.services.clock, waitMs, asked);
  };

  #standing(): NodeStanding {
    const { services } = this.#parts;
    const { leaderId, voters } = services.quorum();
    return {
      clusterId: services.clusterId,
      leaderId: services.reachesController() ? leaderId : null,
      voters: voters.map(({ id }) => id),
      isServing: services.lifecycle.condition === "running",
      channels: this.notifier.channels,
    };
  }

  async #ownChannels(): Promise<NotificationChannel[]> {
    const { nodeId, image, config } = this.#parts.services;
    const [own, { brokers }] = [this.#standing(), image()];
    if (config.static.isBroker) return channelsToServe(nodeId, own, [...brokers.keys()], this.#standingOf);
    // A controller cannot connect to brokers. It speaks up only when none is left, and sends no sign of life then.
    const isLast = own.leaderId === nodeId && [...brokers.values()].every(({ fenced }) => fenced);
    return isLast ? own.channels.filter((each) => each === "webhook") : [];
  }
}

function isStateChange(change: unknown): boolean {
  return (
    Array.isArray(change) && typeof change[0] === "string" && (change[1] === null || typeof change[1] === "string")
  );
}
