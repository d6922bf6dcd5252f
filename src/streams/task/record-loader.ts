/** Lets serdes load what they need for the next record of a partition, and waits out an outage of their service. */

import { messageOf } from "../../../base/message-of.ts";
import type { ConsumerRecord } from "../../client/requests/fetched-records.ts";
import { RecordError, UnavailableError } from "../errors.ts";
import { canLoad, loadRecord, type SerdePair } from "../serdes.ts";
import type { Failures } from "./failures.ts";

export class RecordLoader {
  isLoading = false;
  readonly #name: string;
  /** Null if they never load anything. */
  readonly #serdes: SerdePair | null;
  readonly #failures: Failures;
  readonly #wake: () => void;
  #loadedOffset = -1;
  #failure: RecordError | null = null;

  constructor(name: string, serdes: SerdePair, failures: Failures, wake: () => void) {
    this.#name = name;
    this.#serdes = canLoad(serdes) ? serdes : null;
    this.#failures = failures;
    this.#wake = wake;
  }

  /** If not, `wake` is called when it is worth asking again. @throws RecordError, which no dead letter replaces */
  isReady({ topic, partition, offset, key, value }: ConsumerRecord): boolean {
    if (this.#serdes === null) return true;
    if (this.#failure !== null) throw this.#failure;
    if (this.isLoading || this.#loadedOffset === offset) return !this.isLoading;
    const loading = loadRecord(this.#serdes, topic, key, value);
    if (loading === undefined) return true;
    this.isLoading = true;
    void this.#finish(loading, { topic, partition, offset });
    return false;
  }

  async #finish(
    loading: Promise<unknown>,
    position: Pick<ConsumerRecord, "topic" | "partition" | "offset">,
  ): Promise<void> {
    try {
      await loading;
      this.#loadedOffset = position.offset;
    } catch (failure) {
      if (failure instanceof UnavailableError && this.#failures.waitsOutOutages) {
        await this.#failures.waitForSerde(this.#name, failure);
      } else {
        const reason = `its serde could not load: ${messageOf(failure)}`;
        this.#failure = new RecordError("decode", this.#name, position, reason);
      }
    }
    this.isLoading = false;
    this.#wake();
  }
}
