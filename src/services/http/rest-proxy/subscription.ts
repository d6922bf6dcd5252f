/** What a consumer instance subscribes to. It keeps the metadata of those topics only, within the memory budget. */
import { eachStep, inSlices } from "../../../../base/slices.ts";
import { isInternalTopic } from "../../../broker/metadata/topic-names.ts";
import type { Client } from "../../../client/client.ts";
import { Subscription, type Topics } from "../../../client/consumer/subscription.ts";
import { TopicMetadata } from "../../../client/topic-metadata.ts";
import type { Session } from "../kafka/session.ts";

export class InstanceSubscription extends Subscription<Topics> {
  readonly #session: Session;
  readonly #reserve: (partitionCount: number) => void;

  /** `reserve` throws if there is no memory for so many partitions. */
  constructor(client: Client, session: Session, topics: Topics, reserve: (partitionCount: number) => void) {
    super(client, new TopicMetadata(client, false), topics, () => {});
    this.#session = session;
    this.#reserve = reserve;
  }

  protected override async load(others: readonly string[]): Promise<void> {
    const { topics } = this;
    this.names = ("matches" in topics ? await this.#matching(topics) : topics).toSorted();
    const names = [...new Set([...this.names, ...others])];
    const { topicsByName } = this.#session.image;
    this.#reserve(names.reduce((count, name) => count + (topicsByName.get(name)?.partitions.size ?? 1), 0));
    await this.client.retry(() => this.metadata.refresh(names));
  }

  async #matching(pattern: Exclude<Topics, readonly string[]>): Promise<string[]> {
    const session = this.#session;
    const names: string[] = [];
    const steps = eachStep(session.image.topicsByName.keys(), (name) => {
      if (!isInternalTopic(name) && pattern.matches(name) && session.may("DESCRIBE", "TOPIC", name)) names.push(name);
    });
    await inSlices(session.services.clock, "topic listing", steps);
    return names;
  }
}
