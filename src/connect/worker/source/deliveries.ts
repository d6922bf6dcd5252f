/**
 * What only the worker sees of a change capture source's records: that one was skipped, or that its topic has another
 * number of partitions. The task learns of it after it has built that record's offset. So the worker adds the faults
 * to each offset when it stores it, and no restart can pass the record and forget the fault.
 */
import * as v from "valibot";
import type { SourceOffset } from "../../api/connector.ts";
import type { SourceMap } from "../../api/records.ts";
import type { DeliveryFault } from "../../api/table-state.ts";
import { packed, unpacked } from "../../values/packed-json.ts";

const DELIVERIES = "odradek_deliveries";
/** A transform can give one table ever new topics, such as one for each day. The oldest are forgotten. */
const ROUTES_MAX = 20_000;

const storedSchema = v.object({
  partitions: v.array(v.tuple([v.string(), v.number()])),
  faults: v.array(
    v.object({ id: v.number(), topic: v.string(), kind: v.picklist(["skipped", "reordered"]), reason: v.string() }),
  ),
});

export class Deliveries {
  /** By a table's topic, followed by the one after the transforms if that differs. */
  #partitions = new Map<string, number>();
  /** The last of each topic and kind, in the order of their ids. */
  #faults: DeliveryFault[] = [];
  /** Null if something has changed since it was encoded. */
  #text: string | null = null;

  /** Takes its own part out of a stored offset. */
  restore(offset: SourceMap | null): SourceMap | null {
    if (offset?.[DELIVERIES] === undefined) return offset;
    const { [DELIVERIES]: text, ...rest } = offset;
    try {
      const { partitions, faults } = v.parse(storedSchema, unpacked(String(text)));
      this.#partitions = new Map([...partitions, ...this.#partitions]);
      this.#faults.push(...faults.filter(({ id }) => id > this.#lastId));
      this.#text = null;
    } catch (cause) {
      throw new Error(`The offset's ${DELIVERIES} is corrupt, or of a later release. Remove it from the offset`, {
        cause,
      });
    }
    return rest;
  }

  addTo(offsets: readonly SourceOffset[]): readonly SourceOffset[] {
    if (this.#partitions.size + this.#faults.length === 0) return offsets;
    this.#text ??= packed({ partitions: [...this.#partitions], faults: this.#faults });
    return offsets.map(({ partition, offset }) => ({ partition, offset: { ...offset, [DELIVERIES]: this.#text } }));
  }

  faultsAfter(afterId: number): readonly DeliveryFault[] {
    return this.#lastId > afterId ? this.#faults.filter(({ id }) => id > afterId) : [];
  }

  /** The hot path. A record's key chooses one of `count` partitions. */
  sending(sourceTopic: string, topic: string, count: number): void {
    const route = sourceTopic === topic ? topic : `${sourceTopic} ${topic}`;
    const before = this.#partitions.get(route);
    if (before === count) return;
    this.#partitions.set(route, count);
    if (this.#partitions.size > ROUTES_MAX) this.#partitions.delete(this.#partitions.keys().next().value as string);
    this.#text = null;
    if (before === undefined) return;
    const reason = `topic ${topic} went from ${before} to ${count} partitions, so a row's changes may be read out of order`;
    this.#add({ topic: sourceTopic, kind: "reordered", reason });
  }

  skipped(topic: string, cause: string): void {
    this.#add({ topic, kind: "skipped", reason: `errors.tolerance has skipped a record, because ${cause}` });
  }

  get #lastId(): number {
    return this.#faults.at(-1)?.id ?? 0;
  }

  #add(fault: Omit<DeliveryFault, "id">): void {
    const id = Math.max(Date.now(), this.#lastId + 1);
    const others = this.#faults.filter(({ topic, kind }) => topic !== fault.topic || kind !== fault.kind);
    [this.#faults, this.#text] = [[...others, { id, ...fault }], null];
  }
}
