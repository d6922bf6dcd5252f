/** The readers of the budget's model. Each knows the first offset of topic "t" that it still needs. */
import { KafkaError } from "../../../protocol/errors.ts";
import { alterOffsets } from "../../client/admin/groups.ts";
import { alterShareGroupOffsets } from "../../client/admin/share-groups.ts";
import type { Client } from "../../client/client.ts";
import { sendFetch } from "../../client/requests/fetch.ts";
import type { Site } from "../mirror/site.ts";
import { Writer } from "../mirror/writer.ts";

/**
 * - "application" reads, writes to another topic, and commits. "queue" is a share group's start offset.
 * - "assigned" has no group, as a backup. "follower" is the same, and fetches from a follower.
 */
export const READER_KINDS = ["application", "queue", "assigned", "follower"] as const;
export type ReaderKind = (typeof READER_KINDS)[number];

const INPUT = { topic: "t", partition: 0 };
const POLL_MS = 500;

export class BudgetReader {
  readonly kind: ReaderKind;
  neededFrom = 0;
  /** A stalled reader with offsets in a group is stopped. Any other fetches the same offset again and again. */
  isStalled = true;
  readonly #site: Site;
  readonly #client: Client;
  #writer: Writer | null = null;

  constructor(site: Site, kind: ReaderKind) {
    this.kind = kind;
    this.#site = site;
    this.#client = site.newClient(101 + READER_KINDS.indexOf(kind));
  }

  async start(): Promise<void> {
    if (this.#commits) await this.#commit();
    void this.#repeat(() => this.#poll());
  }

  get #commits(): boolean {
    return this.kind === "application" || this.kind === "queue";
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    for (;;) {
      await step().catch(() => {}); // a failure that lasts shows as a lack of progress
      await this.#client.sleep(POLL_MS);
    }
  }

  async #poll(): Promise<void> {
    const leader = this.#site.leader("t", 0);
    if (leader === undefined || (this.isStalled && this.#commits)) return;
    if (this.kind === "queue") this.neededFrom = Math.max(this.neededFrom, leader.highWatermark);
    else {
      const { isr, leader: leaderId } = leader.role;
      const from = (this.kind === "follower" && isr.find((id) => id !== leaderId)) || leaderId;
      await this.#client.metadata([]);
      const position = { ...INPUT, offset: this.neededFrom };
      const result = (await sendFetch(this.#client, from, [position], { maxBytes: 130_000 }))[0]?.[1];
      if (result === undefined || result instanceof KafkaError || this.isStalled) return;
      while (!result.records.isExhausted) result.records.read(Infinity);
      if (this.kind === "application" && result.sizeBytes > 0) {
        const writer = this.#writer ?? (await new Writer(this.#client).init());
        this.#writer = null; // after a failure, its sequence is unknown
        await writer.send("out", 0, [["", "ok"]]);
        this.#writer = writer;
      }
      this.neededFrom = result.records.nextOffset;
    }
    if (this.#commits) await this.#commit();
  }

  async #commit(): Promise<void> {
    const alter = this.kind === "queue" ? alterShareGroupOffsets : alterOffsets;
    await alter(this.#client, this.kind, [{ ...INPUT, offset: this.neededFrom }]);
  }
}
