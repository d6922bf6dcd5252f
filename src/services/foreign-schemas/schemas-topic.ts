/** A registry's state as its topic `_schemas` has it, in another cluster or in a backup. No registry needs to run. */
import { KafkaError } from "../../../protocol/errors.ts";
import type { Client } from "../../client/client.ts";
import { BoundedReader, type Bounds } from "../../client/consumer/bounded-read.ts";
import type { FetchedRecords } from "../../client/requests/fetched-records.ts";
import { readRecordsAt } from "../../client/requests/partition-read.ts";
import { decodeObject, SCHEMAS_TOPIC } from "../registry/records.ts";
import { RegistryState } from "../registry/state.ts";

const FETCH_BYTES = 256 << 10;

/** As a registry does, it skips the records that are invalid. */
export function applySchemaRecords(state: RegistryState, fetched: FetchedRecords): void {
  while (!fetched.isExhausted) {
    for (const { key, value, timestamp } of fetched.read(Infinity)) {
      try {
        if (key !== null) state.apply({ key: decodeObject(key), value: value && decodeObject(value) }, timestamp);
      } catch (cause) {
        if (!(cause instanceof SyntaxError)) throw cause;
      }
    }
  }
}

export class SchemasTopicReader {
  state = new RegistryState();
  /** Changes whenever `state` may have. */
  generation = 0;
  #topicId = "";
  #offset = 0;

  /** Reads what is new. @throws KafkaError */
  async catchUp(client: Client, topicId: string): Promise<void> {
    const partition = { topic: SCHEMAS_TOPIC, partition: 0 };
    const reader = new BoundedReader(client, () => client.isClosed);
    const bounds = (await reader.bounds([partition]))[0] as Bounds | KafkaError;
    if (bounds instanceof KafkaError) throw bounds;
    const [start, end] = bounds;
    if (topicId !== this.#topicId || this.#offset < start || this.#offset > end) {
      [this.state, this.#topicId, this.#offset] = [new RegistryState(), topicId, start];
      this.generation++;
    }
    while (this.#offset < end) {
      const position = { ...partition, offset: this.#offset };
      const result = await reader.read(partition, async (leaderId) => {
        const received = await readRecordsAt(client, leaderId, position, { maxBytes: FETCH_BYTES });
        if (received.sizeBytes === 0) throw new KafkaError("OFFSET_NOT_AVAILABLE");
        return received;
      });
      if (result instanceof KafkaError) throw result;
      this.generation++;
      applySchemaRecords(this.state, result.records);
      this.#offset = result.records.nextOffset;
    }
  }
}
