/** Reads a group's offsets again and again, and fails the simulation if one of them goes back. */
import type { ClientCluster } from "./client-cluster.ts";

const NEVER_BACK = "A13 a group's offset never goes back unless the application seeks";
const INTERVAL_MS = 300;

export class OffsetWatch {
  readonly #cluster: ClientCluster;
  readonly #groupId: string;
  /** By partition name. Null while offsets may go back. */
  #highest: Map<string, number> | null = new Map();

  constructor(cluster: ClientCluster, groupId: string) {
    this.#cluster = cluster;
    this.#groupId = groupId;
  }

  /** Runs until the simulation ends. */
  async run(): Promise<void> {
    const cluster = this.#cluster;
    for (;;) {
      await cluster.world.sleep(INTERVAL_MS);
      const highest = this.#highest;
      // The request fails in a long outage.
      const offsets = await cluster.committed(this.#groupId).catch(() => []);
      if (highest === null || highest !== this.#highest) continue;
      for (const [name, { offset }] of offsets) {
        const before = highest.get(name) ?? -1;
        if (offset < before) cluster.world.fail(NEVER_BACK, `${name} went from ${before} to ${offset}`);
        highest.set(name, offset);
      }
    }
  }

  /** For a step that replaces or truncates a log, whose offsets then begin again. */
  async excusing(step: () => Promise<void>): Promise<void> {
    this.#highest = null;
    await step();
    this.#highest = new Map();
  }
}
