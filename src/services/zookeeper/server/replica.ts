/** One copy of the state: applies the log and fires watches. The leader ends sessions, containers and TTL znodes. */
import type { Logger } from "../../../../base/ports.ts";
import type { Reader } from "../../../../protocol/bytes/reader.ts";
import type { Proposal } from "../quorum/proposals.ts";
import type { ReplicatedLog, StateMachine } from "../quorum/replicated-log.ts";
import { Entry } from "../tree/records.ts";
import { type Applied, State } from "../tree/state.ts";
import { Expiry } from "./expiry.ts";
import { MissingOperations } from "./missing-operations.ts";
import type { ZooKeeperOptions, ZooKeeperSettings } from "./options.ts";
import { Reads } from "./reads.ts";
import { View } from "./view.ts";
import { Watches } from "./watches.ts";

/** A deposed leader can extend leases until it notices. Its successor gives every session this much more time. */
const TAKEOVER_MS = 4_000;

export interface SessionEvents {
  /** The session has ended or has a new connection, so any connection that it had here is obsolete. */
  detached(sessionId: number, isEnded: boolean): void;
  /** A snapshot has replaced the state, and watches have missed what changed. */
  restored(): void;
}

export class Replica implements StateMachine<Applied> {
  readonly options: ZooKeeperOptions;
  readonly log: ReplicatedLog<Applied>;
  readonly logger: Logger;
  readonly state = new State();
  readonly view = new View(this.state);
  readonly watches: Watches;
  readonly reads: Reads;
  readonly missing: MissingOperations;
  readonly settings: ZooKeeperSettings;
  private readonly events: SessionEvents;
  private readonly expiry: Expiry;
  private sinceContainerCheckMs = 0;

  constructor(
    options: ZooKeeperOptions,
    settings: ZooKeeperSettings,
    log: ReplicatedLog<Applied>,
    heartbeatMs: number,
    events: SessionEvents,
  ) {
    this.options = options;
    this.settings = settings;
    this.log = log;
    this.logger = options.ports.logger;
    this.missing = new MissingOperations(this.logger);
    this.events = events;
    this.watches = new Watches(this.view, settings);
    this.reads = new Reads(this.view, this.watches);
    this.expiry = new Expiry(2 * heartbeatMs);
  }

  propose(entry: Entry, proposal: Proposal<Applied>): void {
    this.log.proposals.add((to) => Entry.write(to, entry), proposal);
  }

  apply(from: Reader, zxid: number, timeMs: number): Applied {
    const applied = this.state.apply(Entry.read(from), zxid, timeMs);
    const { connected, ended, changes } = applied;
    if (connected !== undefined) {
      if (this.log.isLeader) this.expiry.touch(connected);
      this.events.detached(connected.id, false);
    }
    if (ended !== undefined) {
      this.expiry.forget(ended);
      this.events.detached(ended, true);
    }
    for (const change of changes) this.watches.fire(change);
    return applied;
  }

  snapshot(): Iterable<Uint8Array> {
    return this.state.snapshot();
  }

  restore(records: Iterable<Uint8Array>, zxid: number): void {
    this.events.restored();
    this.state.restore(records, zxid);
  }

  leadershipChanged(isLeader: boolean): void {
    this.expiry.clear();
    const extraMs = this.options.members.length > 1 ? TAKEOVER_MS : 0;
    if (isLeader) for (const session of this.state.sessions.values()) this.expiry.touch(session, extraMs);
  }

  sessionsActive(ids: readonly number[]): void {
    for (const id of ids) {
      const session = this.state.sessions.get(id);
      if (session !== undefined) this.expiry.touch(session);
    }
  }

  /** The leader's periodic work. */
  tick(elapsedMs: number): void {
    if (!this.log.isLeader) return;
    for (const id of this.expiry.advance(elapsedMs)) this.expire(id);
    this.sinceContainerCheckMs += elapsedMs;
    if (this.sinceContainerCheckMs < this.settings.containerCheckIntervalMs) return;
    this.sinceContainerCheckMs = 0;
    for (const path of this.state.tree.emptyContainers()) {
      this.propose({ kind: "deleteContainer", path }, { applied() {}, lost() {} });
    }
    for (const path of this.state.tree.expiredZnodes(this.options.ports.clock.nowMs())) {
      this.propose({ kind: "deleteExpired", path }, { applied() {}, lost() {} });
    }
  }

  private expire(sessionId: number): void {
    const session = this.state.sessions.get(sessionId);
    if (session === undefined) return;
    const { generation, timeoutMs } = session;
    this.logger.info(`Expiring session 0x${sessionId.toString(16)}, timeout of ${timeoutMs}ms exceeded`);
    this.propose(
      { kind: "expireSession", sessionId, generation },
      { applied() {}, lost: () => this.sessionsActive([sessionId]) },
    );
  }
}
