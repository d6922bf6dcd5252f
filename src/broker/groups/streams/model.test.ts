/**
 * Application instances randomly join, leave and stop heartbeating, while topics grow, responses are lost and the
 * coordinator restarts. Static members also return in other processes. No task is ever active twice, and no process has
 * a task twice. Once the changes stop, each task is active and has as many standbys as possible.
 */
import { expect, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { seedsOf } from "../../../../base/testing/model.ts";
import { STATIC_LEAVE_EPOCH } from "../modern/requests.ts";
import { StreamsClient } from "../testing/streams-client.ts";
import { GroupWorld } from "../testing/world.ts";

class Model {
  readonly world: GroupWorld;
  private readonly random: Prng;
  private tasks = 3;
  private standbyReplicas = 0;
  private members: StreamsClient[] = [];
  private joined = 0;

  constructor(seed: number) {
    this.world = new GroupWorld(seed);
    this.random = new Prng(seed);
    const settings = { ...this.world.settings.streamsGroup("g"), initialDelayMs: 0 };
    this.world.settings.streamsGroup = () => ({ ...settings, standbyReplicas: this.standbyReplicas });
  }

  async start(): Promise<void> {
    await this.world.load();
    this.grow(0);
  }

  private grow(by: number): void {
    this.tasks += by;
    for (const name of ["t", "t-changelog"]) this.world.putTopic(name, this.tasks);
  }

  private thread(memberId: string, instanceId: string | null): StreamsClient {
    const member = new StreamsClient(this.world, memberId, undefined, `process ${this.random.below(4)}`);
    member.instanceId = instanceId;
    return member;
  }

  async step(): Promise<void> {
    const { random, world, members } = this;
    const member = members[random.below(Math.max(members.length, 1))];
    switch (random.below(13)) {
      case 0:
        if (members.length < 6) {
          const id = `m${this.joined++}`;
          members.push(this.thread(id, random.below(2) === 0 ? `instance of ${id}` : null));
        }
        break;
      case 1:
        await member?.leave();
        this.members = members.filter((other) => other !== member);
        break;
      case 2:
        this.grow(1);
        break;
      case 3:
        this.standbyReplicas = random.below(3);
        break;
      case 4:
        await world.restart();
        break;
      case 5:
        await world.pass(random.below(3000));
        break;
      case 6:
        await member?.report(); // the response is lost
        break;
      case 7:
        if (member !== undefined && member.instanceId !== null) {
          await member.leave(STATIC_LEAVE_EPOCH);
          const successor = this.thread(`m${this.joined++}`, member.instanceId);
          members[members.indexOf(member)] = successor;
          await successor.beat();
        }
        break;
      default:
        await member?.beat();
    }
    this.running();
  }

  /** The tasks that the members own. A fenced member does not know yet, but its session has expired. */
  private running(): number[] {
    const all = this.members.flatMap(({ active }) => active);
    expect(new Set(all).size).toBe(all.length);
    for (const threads of Map.groupBy(this.members, ({ processId }) => processId).values()) {
      const here = threads.flatMap(({ active, standby }) => [...active, ...standby]);
      expect(new Set(here).size, "a process has a task once").toBe(here.length);
    }
    return all.sort((left, right) => left - right);
  }

  async expectAllRunning(): Promise<void> {
    for (let round = 0; round < 12; round++) {
      for (const member of this.members) await member.beat();
      await this.world.pass(1000);
    }
    const processes = new Set(this.members.map(({ processId }) => processId));
    const all = processes.size === 0 ? [] : Array.from({ length: this.tasks }, (_, task) => task);
    expect(this.running()).toEqual(all);
    const copies = Math.min(this.standbyReplicas, processes.size - 1);
    expect(this.members.flatMap(({ standby }) => standby)).toHaveLength(Math.max(copies, 0) * this.tasks);
  }
}

test.each(seedsOf(60))("no task runs twice, and in the end each runs (seed %d)", async (seed) => {
  const model = new Model(seed);
  await model.start();
  for (let i = 0; i < 120; i++) await model.step();
  await model.expectAllRunning();
});
