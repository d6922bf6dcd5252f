/** One process that runs the real Streams library on simulated ports. */
import type { Cancel, Clock, Link, Net } from "../../../base/ports.ts";
import { Streams, type StreamsConfig, type Topology } from "../../streams/index.ts";
import type { StreamsPorts } from "../../streams/ports.ts";
import { runningApplications } from "../../streams/streams.ts";
import { SimClock, WallClock } from "../clock.ts";
import { SimDisk } from "../disk.ts";
import type { Site } from "../mirror/site.ts";
import { ProcessDisk } from "../process-disk.ts";
import { Life, type World } from "../world.ts";
import type { SimStoreFiles } from "./store-files.ts";

export const APPLICATION_ID = "app";

export interface InstanceOptions {
  readonly site: Site;
  /** Differs for each process of a run. */
  readonly number: number;
  readonly files: SimStoreFiles;
  readonly settings?: Partial<StreamsConfig>;
  build(instance: SimInstance): Topology;
}

export class SimInstance {
  readonly app: Streams;
  readonly warnings: string[] = [];
  /** What has stopped the application. */
  failure: Error | null = null;
  /** `start()` has resolved. */
  hasStarted = false;
  readonly #site: Site;
  readonly #world: World;
  readonly #life: Life;
  /** The process is inside a synchronous function until then. */
  #busyUntilMs = 0;
  #cancelResume: Cancel = () => {};

  constructor({ site, number, files, settings, build }: InstanceOptions) {
    const { world } = site.network;
    const host = `10.3.${number >> 8}.${number & 0xff}`;
    const life = new Life(host);
    this.#site = site;
    this.#world = world;
    this.#life = life;
    const ports: StreamsPorts = {
      clock: this.#blockable(new SimClock(world, life, new WallClock(world), world.dice(`clock ${host}`))),
      disk: new ProcessDisk(new SimDisk(world, host, { capacityBytes: 1 << 20, syncMeanMs: 1 }), life, () => {}),
      random: world.dice(`random ${host}`),
      net: this.#withLateWrites(site.network.forProcess(life, host)),
      readFile: () => new Uint8Array(0),
      lockStoreFiles: async () => files,
      deleteStoreFiles: async () => files.clear(),
    };
    const note = (line: string): void => world.note(`${host}: ${line}`);
    const warn = (line: string): void => {
      this.warnings.push(line);
      note(line);
    };
    const onError = (failure: Error): void => {
      this.failure = failure;
      note(`stopped: ${failure.message}`);
    };
    const config = { ...site.asSource.properties, "application.id": APPLICATION_ID, ...settings } as StreamsConfig;
    this.app = new Streams(build(this), config, { logger: { info: note, warn }, onError }, ports);
    this.app.start().then(() => {
      this.hasStarted = true;
    }, onError);
    runningApplications.delete(this.app);
  }

  /** Ends the process. Resolves with false if the last records were not committed. */
  async close(): Promise<boolean> {
    await this.sleep(0);
    const isClean = await this.app.close().then(
      () => true,
      () => false,
    );
    this.kill();
    return isClean;
  }

  kill(): void {
    if (!this.#life.alive) return;
    this.#life.alive = false;
    this.#site.network.ended(this.#life, false);
  }

  /** As SIGSTOP, and SIGCONT after the time. */
  freeze(durationMs: number): void {
    this.#pauseUntil(Math.max(this.#busyUntilMs, this.#world.nowMs + durationMs));
  }

  /** For the application's functions. The rest of the turn happens, to the process and to its peers, so much later. */
  block(durationMs: number): void {
    if (durationMs > 0) this.#pauseUntil(Math.max(this.#busyUntilMs, this.#world.nowMs) + durationMs);
  }

  sleep(durationMs: number): Promise<void> {
    return this.#world.sleep(this.#aheadMs + durationMs, this.#life);
  }

  get #aheadMs(): number {
    return Math.max(0, this.#busyUntilMs - this.#world.nowMs);
  }

  #pauseUntil(timeMs: number): void {
    this.#busyUntilMs = timeMs;
    this.#world.pause(this.#life);
    this.#cancelResume();
    this.#cancelResume = this.#world.atTime(timeMs, () => this.#world.resume(this.#life));
  }

  #blockable(clock: Clock): Clock {
    return {
      nowMs: () => clock.nowMs() + Math.floor(this.#aheadMs),
      ticksMs: () => clock.ticksMs() + this.#aheadMs,
      after: (delayMs, fire) => clock.after(this.#aheadMs + delayMs, fire),
      turnEnd: (run) => clock.turnEnd(run),
    };
  }

  /** What the process writes after a function has blocked leaves it when that function has returned. */
  #withLateWrites(net: Net): Net {
    const delayWrites = (link: Link): Link => {
      const write = link.write.bind(link);
      let waiting = 0;
      link.write = (bytes) => {
        if (waiting === 0 && this.#aheadMs === 0) return write(bytes);
        const copy = new Uint8Array(bytes);
        waiting++;
        void this.sleep(0).then(() => {
          waiting--;
          write(copy);
        });
        return bytes.length;
      };
      return link;
    };
    return { ...net, connect: (address, events) => net.connect(address, (link) => events(delayWrites(link))) };
  }
}
