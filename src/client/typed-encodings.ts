/**
 * Tells typed topics that their topic has been replaced, as by a new cluster at the same address. Its schema registry
 * gives the ids that a serde remembers to other schemas. A typed topic has no client of its own, so this state is the
 * process's, and covers only the names of typed topics that use a registry.
 */
import { ZERO_UUID } from "../../base/uuid.ts";

/** The time from one replacement of a topic to the next. */
export interface TopicEra {
  readonly topic: string;
  isOver: boolean;
}

export interface TopicWatch {
  era: TopicEra;
  /** By bootstrap addresses: clients of two clusters may use the same name. */
  readonly topicIds: Map<string, string>;
}

export interface Encoding {
  readonly era: TopicEra;
  /** Replaces the keys and values of the messages with those for the current topic. */
  repeat(): Promise<Encoding>;
}

/** By the array of messages that `encode` has returned. */
export const encodings = new WeakMap<object, Encoding>();
const watches = new Map<string, TopicWatch>();

export const watchTopic = (topic: string): TopicWatch =>
  watches.getOrInsertComputed(topic, () => ({ era: { topic, isOver: false }, topicIds: new Map() }));

export function noteTopicId(topic: string, bootstrap: string, topicId: string): void {
  const watch = watches.get(topic);
  if (watch === undefined || topicId === ZERO_UUID) return;
  const isReplaced = (watch.topicIds.get(bootstrap) ?? topicId) !== topicId;
  watch.topicIds.set(bootstrap, topicId);
  if (!isReplaced) return;
  watch.era.isOver = true;
  watch.era = { topic, isOver: false };
}

export class OutdatedEncodingError extends Error {
  override readonly name = "OutdatedEncodingError";

  constructor(topic: string) {
    super(
      `Topic ${topic} was created again after these messages were encoded, so their schema ids may be wrong. Encode them again.`,
    );
  }
}
