/**
 * One host with a disk, a wall clock and a broker: the code that `npm start` runs, on simulated ports. The disk and the
 * clock outlive each process.
 */
import type { Logger, Ports } from "../../base/ports.ts";
import { parseStatic } from "../broker/config/static.ts";
import type { StaticConfig } from "../broker/config/static-config.ts";
import { type Broker, startBroker } from "../node/broker.ts";
import { SimClock, WallClock } from "./clock.ts";
import { type DiskOptions, SimDisk } from "./disk.ts";
import type { Network } from "./network.ts";
import { POISON, pickPorts } from "./optional-ports.ts";
import { ProcessDisk } from "./process-disk.ts";
import { simScanner } from "./scanner.ts";
import type { SimStore } from "./tiered/store.ts";
import { Life, type World } from "./world.ts";

export type Ending = "process" | "power";

export interface NodeOptions {
  readonly host: string;
  /** For a further node on a host: its name in the trace, and the host's clock. */
  readonly further?: { readonly name: string; readonly wall: WallClock };
  readonly disk: DiskOptions;
  readonly store: SimStore | null;
  /** `log.dirs`; the first holds the metadata log. */
  readonly directories?: readonly string[];
  /** Runs before each startup, to format an empty disk if the node does not do that itself. */
  readonly prepare?: (ports: Ports) => Promise<void>;
  /** Either overrides of the standalone defaults, or (`settings`) the node's complete configuration. */
  readonly overrides?: readonly (readonly [string, string])[];
  readonly settings?: readonly (readonly [string, string])[];
}

/** One broker process, from startup to exit. */
export interface Incarnation {
  readonly number: number;
  readonly life: Life;
  readonly disk: ProcessDisk;
  broker: Broker | null;
  /** Why the broker failed to start or exited by itself. */
  failure: unknown;
  stopping: boolean;
}

export interface NodeEvents {
  /** The broker has started. */
  ready(incarnation: Incarnation): void;
  /** The broker failed to start or hit a fatal error, and has exited. */
  failed(incarnation: Incarnation, failure: unknown): void;
  /** The broker logged a line. */
  logged(message: string): void;
  /** The host crashed in the middle of a turn. */
  doomed(incarnation: Incarnation): void;
}

export const PORT = 9092;

export class SimNode {
  readonly host: string;
  readonly name: string;
  readonly disk: SimDisk;
  readonly wall: WallClock;
  current: Incarnation | null = null;
  incarnations = 0;
  /** For the next startup. */
  config: StaticConfig;
  private readonly world: World;
  private readonly network: Network;
  private readonly events: NodeEvents;
  private readonly store: SimStore | null;
  private readonly prepare: NonNullable<NodeOptions["prepare"]> | null;

  constructor(world: World, network: Network, options: NodeOptions, events: NodeEvents) {
    this.world = world;
    this.network = network;
    this.events = events;
    this.host = options.host;
    this.name = options.further?.name ?? options.host;
    this.disk = new SimDisk(world, this.name, options.disk);
    this.wall = options.further?.wall ?? new WallClock(world);
    this.store = options.store;
    this.prepare = options.prepare ?? null;
    const file = options.settings === undefined ? null : new Map(options.settings);
    const listeners = `PLAINTEXT://${this.host}:${PORT},CONTROLLER://${this.host}:${PORT + 1}`;
    const alone = [["listeners", listeners], ...(options.overrides ?? [])] as const;
    const overrides = [
      ["log.dirs", (options.directories ?? ["/data"]).join(",")],
      ...(file === null ? alone : []),
    ] as const;
    this.config = parseStatic({ file, overrides, workingDirectory: "/" });
  }

  get isUp(): boolean {
    return this.current?.broker != null && !this.current.stopping;
  }

  start(): void {
    const { world } = this;
    const number = ++this.incarnations;
    const life = new Life(`${this.name} run ${number}`);
    const disk = new ProcessDisk(this.disk, life, () => world.afterThis(() => this.events.doomed(incarnation)));
    const incarnation: Incarnation = { number, life, disk, broker: null, failure: null, stopping: false };
    this.current = incarnation;
    world.note(`${life.name} starts`);
    const { config } = this;
    const onFatal = (failure: unknown) => this.failed(incarnation, failure);
    const ports = this.ports(life, disk, number);
    const start = () => startBroker({ config, ports, clusterId: null, onFatal });
    (this.prepare === null ? start() : this.prepare(ports).then(start)).then(
      (broker) => {
        if (!life.isActive || incarnation.failure !== null) return;
        incarnation.broker = broker;
        world.note(`${life.name} serves`);
        this.events.ready(incarnation);
      },
      (failure) => this.failed(incarnation, failure),
    );
  }

  /** Runs a controlled shutdown. Resolves to true if it was clean. */
  async stop(): Promise<boolean> {
    const incarnation = this.current;
    if (incarnation?.broker == null) return false;
    incarnation.stopping = true;
    this.world.note(`${incarnation.life.name} stops`);
    try {
      await incarnation.broker.stop();
    } catch (failure) {
      this.failed(incarnation, failure);
      return false;
    }
    if (!incarnation.life.isActive) return false;
    this.end("process");
    return true;
  }

  /** Kills the process now. A power loss also drops unsynced data. */
  end(ending: Ending): void {
    const incarnation = this.current;
    if (incarnation !== null) {
      this.world.note(`${incarnation.life.name} ends: ${ending}`);
      incarnation.life.alive = false;
      this.network.ended(incarnation.life, ending === "power");
      this.current = null;
    }
    if (ending === "power") this.disk.powerCut();
    else this.disk.processEnded();
  }

  private failed(incarnation: Incarnation, failure: unknown): void {
    if (!incarnation.life.isActive || incarnation.failure !== null) return;
    incarnation.failure = failure;
    this.world.note(`${incarnation.life.name} cannot go on: ${failure instanceof Error ? failure.message : failure}`);
    this.world.afterThis(() => {
      if (this.current !== incarnation) return;
      this.end("process");
      this.events.failed(incarnation, failure);
    });
  }

  private ports(life: Life, disk: ProcessDisk, number: number): Ports {
    const { world, host, store } = this;
    const label = `${this.name} ${number}`;
    const clock = new SimClock(world, life, this.wall, world.dice(`clock ${label}`));
    const optional = pickPorts(world.dice(`ports ${label}`));
    disk.offer(optional, this.network);
    return {
      clock,
      random: world.dice(`random ${label}`),
      net: this.network.forProcess(life, host, optional),
      disk,
      work: {
        reclaim: () => {},
        poison: (bytes) => void bytes.fill(POISON),
        scanner: simScanner(clock, world.dice(`scanner ${label}`)),
      },
      logger: this.logger(life),
      descriptorsMax: Infinity,
      ...(store === null ? {} : { openStore: async () => store.open(life) }),
    };
  }

  private logger(life: Life): Logger {
    const log = (level: string) => (message: string) => {
      if (!life.isActive) return;
      this.world.note(`${this.name} ${level}: ${message}`);
      this.events.logged(message);
      if (level === "error" && /bug|unexpected failure|AssertionError/i.test(message)) {
        this.world.fail("no handler fails unexpectedly", message);
      }
    };
    return { debug: log("debug"), info: log("info"), warn: log("warn"), error: log("error") };
  }
}
