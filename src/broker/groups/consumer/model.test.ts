/**
 * Members of a consumer group randomly join, leave, stop heartbeating and change subscriptions, while topics change and
 * the coordinator restarts. No partition ever has two owners, and once the changes stop each partition has one.
 */
import { expect, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { seedsOf } from "../../../../base/testing/model.ts";
import { ConsumerClient } from "../testing/consumer-client.ts";
import { GroupWorld, topicIdOf } from "../testing/world.ts";

const names = ["t", "u", "v"];

class Model {
  readonly world: GroupWorld;
  readonly random: Prng;
  readonly sizes = new Map(names.map((name) => [name, 3]));
  members: ConsumerClient[] = [];
  private joined = 0;

  constructor(seed: number) {
    this.world = new GroupWorld(seed);
    this.random = new Prng(seed);
  }

  async start(): Promise<void> {
    await this.world.load();
    for (const [name, size] of this.sizes) this.world.putTopic(name, size);
  }

  async step(): Promise<void> {
    const { random, world, members } = this;
    const member = members[random.below(Math.max(members.length, 1))];
    switch (random.below(12)) {
      case 0:
        if (members.length < 6) members.push(new ConsumerClient(world, `m${this.joined++}`, this.someTopics()));
        break;
      case 1:
        if (member !== undefined) {
          await member.leave();
          this.members = members.filter((other) => other !== member);
        }
        break;
      case 2:
        if (member !== undefined) member.topics = this.someTopics();
        break;
      case 3: {
        const name = names[random.below(names.length)] as string;
        this.sizes.set(name, (this.sizes.get(name) as number) + 1);
        world.putTopic(name, this.sizes.get(name) as number);
        break;
      }
      case 4:
        await world.restart();
        break;
      case 5:
        await world.pass(random.below(3000));
        break;
      default:
        await member?.beat();
    }
    this.expectSingleOwners();
  }

  /**
   * The partitions that each client believes it owns. A fenced client does not know yet, but its session has expired.
   */
  expectSingleOwners(): string[] {
    const all = this.members.flatMap(({ owned }) => owned);
    expect(new Set(all).size).toBe(all.length);
    return all.sort();
  }

  async settle(): Promise<void> {
    for (let round = 0; round < 8; round++) {
      for (const member of this.members) await member.beat();
      await this.world.pass(1000);
    }
  }

  wanted(): string[] {
    const subscribed = new Set(this.members.flatMap(({ topics }) => topics));
    return [...subscribed]
      .flatMap((name) => Array.from({ length: this.sizes.get(name) as number }, (_, at) => `${topicIdOf(name)} ${at}`))
      .sort();
  }

  private someTopics(): string[] {
    return names.filter((_, i) => i === 0 || this.random.below(2) === 0);
  }
}

test.each(seedsOf(30))("no partition has two owners, and in the end each has one (seed %d)", async (seed) => {
  const model = new Model(seed);
  await model.start();
  for (let i = 0; i < 120; i++) await model.step();
  await model.settle();
  expect(model.expectSingleOwners()).toEqual(model.wanted());
});
