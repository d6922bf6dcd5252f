/**
 * Stops an instance whose changelog has been deleted. The group creates the topic again, but empty, so the instance
 * would go on with state that no other instance, and no restart, could restore.
 */
import type { Cancel, Clock } from "../../../base/ports.ts";
import type { Client } from "../../client/client.ts";
import { TopicMetadata } from "../../client/topic-metadata.ts";
import { StreamsError } from "../errors.ts";

const INTERVAL_MS = 10_000;
/** A broker that has just started may not know a topic yet. */
const MISSING_RESPONSES_MAX = 3;

export class ChangelogWatch {
  readonly #metadata: TopicMetadata;
  readonly #onDeleted: (failure: StreamsError) => void;
  readonly #known = new Map<string, { readonly topicId: string; missing: number }>();
  readonly #clock: Clock;
  #cancel: Cancel;
  #isChecking = false;

  constructor(client: Client, onDeleted: (failure: StreamsError) => void) {
    this.#metadata = new TopicMetadata(client, false);
    this.#onDeleted = onDeleted;
    this.#clock = client.ports.clock;
    this.#cancel = this.#schedule();
  }

  /** When a task restores from the topic. @throws StreamsError if an earlier task knew another topic of this name */
  add(topic: string, topicId: string): void {
    if ((this.#known.get(topic)?.topicId ?? topicId) !== topicId) throw changelogLost(topic);
    this.#known.set(topic, { topicId, missing: 0 });
  }

  close(): void {
    this.#cancel();
  }

  #schedule(): Cancel {
    return this.#clock.after(Math.max(100, Math.min(INTERVAL_MS, this.#metadata.maxAgeMs)), () => {
      this.#cancel = this.#schedule();
      void this.#check();
    });
  }

  async #check(): Promise<void> {
    const watched = [...this.#known];
    if (watched.length === 0 || this.#isChecking) return;
    this.#isChecking = true;
    try {
      await this.#metadata.refresh(watched.map(([topic]) => topic));
    } catch {
      // The fetches and the producer report an outage.
      return;
    } finally {
      this.#isChecking = false;
    }
    for (const [topic, known] of watched) {
      const topicId = this.#metadata.topics.get(topic)?.topicId;
      known.missing = topicId === undefined ? known.missing + 1 : 0;
      if ((topicId ?? known.topicId) !== known.topicId || known.missing >= MISSING_RESPONSES_MAX)
        this.#onDeleted(changelogLost(topic));
    }
  }
}

export function changelogLost(topic: string): StreamsError {
  return new StreamsError(
    `The changelog ${topic} was deleted or truncated while the application ran, so the state of its store is lost. ` +
      "To compute it again, stop all instances and run streams-application-reset.",
  );
}
