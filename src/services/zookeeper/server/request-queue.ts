/**
 * The requests of one session on one connection. Responses leave in request order. Writes go to the log at once, so
 * they share an fsync; a read is executed when the writes before it have been applied, and before any later one is.
 */
import { stackOf } from "../../../../base/stack.ts";
import { Reader } from "../../../../protocol/bytes/reader.ts";
import { type ErrorName, errorCodes, ZooKeeperError } from "../protocol/errors.ts";
import { type Identity, operationOf, type Request, readRequest } from "../protocol/messages.ts";
import { digestIdentity, sameIdentity } from "../tree/acl.ts";
import type { Session } from "../tree/records.ts";
import { createsTtlZnode, type Outcome } from "../tree/transaction.ts";
import type { Connection } from "./connection.ts";
import type { Read } from "./reads.ts";
import type { Replica } from "./replica.ts";
import { type Route, routeOf, writeToMount } from "./routing.ts";
import { WatchLimitError } from "./watches.ts";

/** At these limits, and at BACKLOG_BYTES of unsent responses, the connection is no longer read. */
const OUTSTANDING_MAX = 1000;
const OUTSTANDING_BYTES_MAX = 4 << 20;
const BACKLOG_BYTES = 1 << 20;
const IDENTITIES_MAX = 16;
const CREDENTIALS_BYTES_MAX = 1024;

interface Slot {
  readonly xid: number;
  /** Null if the opcode is not implemented. */
  readonly request: Request | null;
  readonly route: Route;
  readonly identities: readonly Identity[];
  readonly sizeBytes: number;
  readonly receivedMs: number;
  outcome: Outcome | null;
}

export class RequestQueue {
  private readonly connection: Connection;
  private readonly replica: Replica;
  private readonly session: Session;
  private readonly slots: Slot[] = [];
  private readonly reader = new Reader();
  private outstandingBytes = 0;
  private writesInLog = 0;
  /** A request that nothing may overtake: a write to the mount, or the end of the session. */
  private barrier: Slot | null = null;
  private isMountWriting = false;

  constructor(connection: Connection, replica: Replica, session: Session) {
    this.connection = connection;
    this.replica = replica;
    this.session = session;
  }

  get outstanding(): number {
    return this.slots.length;
  }

  get isClosingSession(): boolean {
    return this.barrier?.request?.op === "closeSession";
  }

  get hasRoom(): boolean {
    return (
      this.barrier === null &&
      this.slots.length < OUTSTANDING_MAX &&
      this.outstandingBytes < OUTSTANDING_BYTES_MAX &&
      this.connection.out.backlogBytes < BACKLOG_BYTES
    );
  }

  /** @throws DecodeError */
  admit(frame: Uint8Array, receivedMs: number): void {
    const from = this.reader.point(frame);
    const xid = from.int32();
    const opcode = from.int32();
    const request = readRequest(opcode, from);
    if (request?.op === "auth") {
      this.authenticate(xid, request);
      return;
    }
    const route = this.route(request);
    const { identities, remote } = this.connection;
    const { missing, settings } = this.replica;
    if (request !== null && !settings.extendedTypesEnabled && createsTtlZnode(request)) missing.ttl(remote);
    else if (route === "UNIMPLEMENTED") missing.operation(remote, opcode, request);
    const outcome = route === "read" || route === "log" || route === "mount" ? null : route;
    const slot: Slot = { xid, request, route, identities, sizeBytes: frame.length, receivedMs, outcome };
    this.slots.push(slot);
    this.outstandingBytes += frame.length;
    if (route === "mount" || request?.op === "closeSession") this.barrier = slot;
    if (route === "log") this.propose(slot, request as Request);
    this.respond();
  }

  /** Sends the responses that are due. */
  respond(): void {
    const { slots, connection } = this;
    for (let slot = slots[0]; slot !== undefined && connection.isOpen; slot = slots[0]) {
      if (slot.route === "read") {
        // With a write behind it the read cannot wait for a slow client: it would see that write.
        if (this.writesInLog === 0 && connection.out.backlogBytes >= BACKLOG_BYTES) return;
        slot.outcome = this.read(slot);
      } else if (slot.route === "mount" && slot.outcome === null) this.writeToMount(slot);
      if (slot.outcome === null) return;
      slots.shift();
      this.finish(slot, slot.outcome);
    }
  }

  private route(request: Request | null): Route {
    try {
      return request === null
        ? "UNIMPLEMENTED"
        : routeOf(request, this.replica.view, this.replica.settings.extendedTypesEnabled);
    } catch (error) {
      return this.failure(error);
    }
  }

  private read({ request, identities }: Slot): Outcome {
    try {
      const client = { sessionId: this.session.id, host: this.connection.remote.host, identities };
      return this.replica.reads.execute(request as Read, this.connection, client);
    } catch (error) {
      return this.failure(error);
    }
  }

  private propose(slot: Slot, request: Request): void {
    const { id: sessionId, generation } = this.session;
    const kind = this.replica.settings.extendedTypesEnabled && createsTtlZnode(request) ? "ttlRequest" : "request";
    this.writesInLog++;
    this.replica.propose(
      { kind, sessionId, generation, identities: slot.identities, request },
      {
        applied: ({ outcome }) => {
          slot.outcome = outcome;
          this.writesInLog--;
          this.connection.advance();
        },
        lost: (reason) => this.connection.close(reason),
      },
    );
  }

  private writeToMount(slot: Slot): void {
    if (this.isMountWriting) return;
    this.isMountWriting = true;
    const caller = { address: this.connection.remote, identities: slot.identities };
    void writeToMount(slot.request as Request, this.replica.view, caller)
      .catch((error) => this.failure(error))
      .then((outcome) => {
        slot.outcome = outcome;
        this.isMountWriting = false;
        this.barrier = null;
        this.connection.advance();
      });
  }

  private failure(error: unknown): ErrorName {
    if (error instanceof ZooKeeperError) return error.code;
    if (error instanceof WatchLimitError) {
      this.connection.close(error.message);
      return "CONNECTIONLOSS";
    }
    this.replica.logger.error(`A ZooKeeper request failed: ${stackOf(error)}`);
    return "SYSTEMERROR";
  }

  private finish({ xid, request, sizeBytes, receivedMs }: Slot, outcome: Outcome): void {
    this.outstandingBytes -= sizeBytes;
    if (outcome === "CONNECTIONLOSS") {
      this.connection.close();
      return;
    }
    this.send(xid, this.replica.state.zxid, request, outcome);
    this.connection.responded(receivedMs);
    if (request?.op === "closeSession") this.connection.end();
  }

  private send(xid: number, zxid: number, request: Request | null, outcome: Outcome): void {
    this.connection.send((to) => {
      to.int32(xid);
      to.int64(zxid);
      to.int32(typeof outcome === "string" ? errorCodes[outcome] : 0);
      if (typeof outcome !== "string") operationOf((request as Request).op).response.write(to, outcome);
    });
  }

  /** As in ZooKeeper, the response does not wait for earlier requests, and a failure closes the connection. */
  private authenticate(xid: number, request: Request<"auth">): void {
    const { connection } = this;
    const { scheme, credentials } = request;
    const isValid = scheme === "digest" && credentials !== null && credentials.length <= CREDENTIALS_BYTES_MAX;
    if (scheme !== "digest") this.replica.missing.authentication(connection.remote);
    const added = isValid ? [digestIdentity(credentials)] : [];
    const identities = [
      ...connection.identities.filter((own) => !added.some((one) => sameIdentity(own, one))),
      ...added,
    ];
    const isAccepted = isValid && identities.length <= IDENTITIES_MAX;
    this.send(xid, 0, request, isAccepted ? {} : "AUTHFAILED");
    if (isAccepted) connection.identities = identities;
    else connection.end();
  }
}
