/** The ports of a test node: a wall clock that can jump, a disk without fsync, and a network that can be cut. */
import type {
  Address,
  Clock,
  ConnectEvents,
  FileId,
  Link,
  LinkEvents,
  Listener,
  TlsClient,
  TlsServer,
} from "../../../base/ports.ts";
import { BunClock } from "../../common/runtime/bun-clock.ts";
import { BunDisk } from "../../common/runtime/disk/bun-disk.ts";
import { BunNet } from "../../common/runtime/net/bun-net.ts";

/** Only the wall clock jumps. Timers run in real time, so that sessions and connections survive the jump. */
export class ShiftedClock extends BunClock {
  offsetMs = 0;

  override nowMs(): number {
    return super.nowMs() + this.offsetMs;
  }
}

/** The clock of one run of a node. Once `end` is called its timers do not fire, as if its process had exited. */
export function endableClock(clock: Clock): Clock & { end(): void } {
  let hasEnded = false;
  return {
    isShared: true,
    nowMs: () => clock.nowMs(),
    ticksMs: () => clock.ticksMs(),
    turnEnd: (run) => clock.turnEnd(run),
    after: (delayMs, fire) => clock.after(delayMs, () => hasEnded || fire()),
    end: () => {
      hasEnded = true;
    },
  };
}

export class UnsyncedDisk extends BunDisk {
  override async sync(): Promise<void> {}

  override async syncDirectory(): Promise<void> {}

  override async writeDurably(file: FileId, position: number, bytes: Uint8Array): Promise<void> {
    this.write(file, position, [bytes]);
  }
}

export class SeverableNet extends BunNet {
  readonly #listeners: Listener[] = [];
  readonly #links = new Set<Link>();
  readonly #isOpen: (port: number) => boolean;
  #isSevered = false;

  /** A connection is closed when it sends to a port that is not open. */
  constructor(isOpen: (port: number) => boolean = () => true) {
    super();
    this.#isOpen = isOpen;
  }

  override async listen(
    address: Address,
    accept: (link: Link) => LinkEvents,
    tls?: () => TlsServer,
  ): Promise<Listener> {
    const guarded = (link: Link): LinkEvents => {
      const events = this.#tracked(link, accept(link));
      return { ...events, data: (bytes) => (this.#isOpen(address.port) ? events.data(bytes) : link.destroy()) };
    };
    const listener = await super.listen(address, guarded, tls);
    this.#listeners.push(listener);
    return listener;
  }

  override connect(address: Address, eventsOf: (link: Link) => ConnectEvents, tls?: TlsClient): Link {
    const tracked = (link: Link): ConnectEvents => {
      const events = eventsOf(link);
      const opened = (): void => (this.#isSevered ? link.destroy() : events.opened());
      return { ...this.#tracked(link, events), opened, refused: () => events.refused?.() };
    };
    return super.connect(address, tracked, tls);
  }

  /** To clients and other nodes this looks like a killed process: connections close, and new ones are refused. */
  sever(): void {
    this.#isSevered = true;
    for (const listener of this.#listeners) listener.close();
    for (const link of this.#links) link.destroy();
  }

  #tracked(link: Link, events: LinkEvents): LinkEvents {
    this.#links.add(link);
    return {
      data: (bytes) => events.data(bytes),
      drain: () => events.drain(),
      handshakeFailed: (reason) => events.handshakeFailed?.(reason),
      closed: () => {
        this.#links.delete(link);
        events.closed();
      },
    };
  }
}
