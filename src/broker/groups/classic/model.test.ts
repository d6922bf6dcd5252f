/**
 * Members join, leave, crash, restart and lose responses on a virtual clock, while appends fail and the coordinator
 * restarts. Each generation's leader assigns 12 partitions. At every step, a partition has at most one owner per
 * generation, and neither generations nor committed offsets decrease. Once the faults stop, all members are in one
 * stable generation that owns every partition.
 */
import { expect, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { seedsOf } from "../../../../base/testing/model.ts";
import { errorName } from "../../../../protocol/errors.ts";
import type { JoinGroupResponse } from "../../../../protocol/generated/join-group.ts";
import { GroupWorld, subscription } from "../testing/world.ts";

const partitions = 12;
const sessionTimeoutMs = 10_000;
const heartbeatMs = 3000;

/** A consumer without a network: it joins, syncs, heartbeats and commits, and rejoins after an error. */
class Client {
  readonly name: string;
  readonly instanceId: string | null;
  memberId = "";
  generationId = -1;
  owned: readonly number[] = [];
  alive = true;
  private busy = false;
  private readonly model: Model;
  private nextHeartbeatMs = 0;

  constructor(model: Model, name: string, instanceId: string | null) {
    this.model = model;
    this.name = name;
    this.instanceId = instanceId;
  }

  get isStable(): boolean {
    return this.generationId >= 0;
  }

  step(nowMs: number): void {
    if (!this.alive || this.busy) return;
    if (!this.isStable) this.run(() => this.rejoin());
    else if (nowMs >= this.nextHeartbeatMs) {
      this.nextHeartbeatMs = nowMs + heartbeatMs;
      this.run(() => this.beat());
    }
  }

  /** The process has crashed, so it receives no outstanding responses. */
  die(): void {
    this.alive = false;
  }

  private run(action: () => Promise<void>): void {
    this.busy = true;
    void action().finally(() => {
      this.busy = false;
    });
  }

  private reset(): void {
    this.generationId = -1;
    this.owned = [];
  }

  private async rejoin(): Promise<void> {
    const { world } = this.model;
    const joined = await world.join({
      memberId: this.memberId,
      groupInstanceId: this.instanceId,
      sessionTimeoutMs,
      rebalanceTimeoutMs: 20_000,
      protocols: [{ name: "range", metadata: subscription("t") }],
    });
    if (!this.alive) return;
    const error = errorName(joined.errorCode);
    if (error === "MEMBER_ID_REQUIRED") this.memberId = joined.memberId;
    if (error === "UNKNOWN_MEMBER_ID") this.memberId = "";
    if (error === "FENCED_INSTANCE_ID") this.die();
    if (error !== "NONE") return;
    this.memberId = joined.memberId;
    await this.sync(joined);
  }

  private async sync(joined: JoinGroupResponse): Promise<void> {
    const { world } = this.model;
    const { generationId, memberId } = joined;
    const leads = joined.leader === memberId && !joined.skipAssignment;
    const assignments = leads ? share(joined.members.map((member) => member.memberId)) : [];
    const synced = await world.sync({ memberId, generationId, groupInstanceId: this.instanceId, assignments });
    if (!this.alive) return;
    const error = errorName(synced.errorCode);
    if (error === "UNKNOWN_MEMBER_ID") this.memberId = "";
    if (error === "FENCED_INSTANCE_ID") this.die();
    if (error !== "NONE") return;
    this.generationId = generationId;
    this.owned = [...synced.assignment];
    this.model.ownership(this);
  }

  private async beat(): Promise<void> {
    const { world } = this.model;
    const { generationId, memberId } = this;
    const error = await world.heartbeat(memberId, generationId, this.instanceId);
    if (!this.alive) return;
    if (error === "REBALANCE_IN_PROGRESS" || error === "ILLEGAL_GENERATION" || error === "UNKNOWN_MEMBER_ID")
      this.reset();
    if (error === "UNKNOWN_MEMBER_ID") this.memberId = "";
    if (error === "FENCED_INSTANCE_ID") this.die();
    if (error === "NONE" && this.owned.length > 0) await this.model.commit(this);
  }
}

/** One byte per partition. */
function share(memberIds: readonly string[]): { memberId: string; assignment: Uint8Array }[] {
  const all = Array.from({ length: partitions }, (_, i) => i);
  return memberIds.map((memberId, i) => ({
    memberId,
    assignment: Uint8Array.from(all.filter((partition) => partition % memberIds.length === i)),
  }));
}

class Model {
  readonly world: GroupWorld;
  readonly random: Prng;
  clients: Client[] = [];
  /** The member name that owns each "generation partition". */
  private readonly owners = new Map<string, string>();
  private generation = 0;
  private offset = 0;
  private acknowledged = -1;
  private names = 0;

  constructor(seed: number) {
    this.world = new GroupWorld(seed);
    this.random = new Prng(seed + 1_000_000);
  }

  ownership(client: Client): void {
    expect(client.generationId).toBeGreaterThanOrEqual(this.generation);
    this.generation = client.generationId;
    for (const partition of client.owned) {
      const key = `${client.generationId} ${partition}`;
      const owner = client.instanceId ?? client.name; // a static member's replacement inherits its partitions
      expect(this.owners.get(key) ?? owner).toBe(owner);
      this.owners.set(key, owner);
    }
  }

  async commit(client: Client): Promise<void> {
    const offset = this.offset++;
    const { memberId, generationId: generationIdOrMemberEpoch, instanceId: groupInstanceId } = client;
    const result = await this.world.commit({ t: offset }, { memberId, generationIdOrMemberEpoch, groupInstanceId });
    const errorCode = result.topics[0]?.partitions[0]?.errorCode;
    if (errorCode === 0) this.acknowledged = Math.max(this.acknowledged, offset);
  }

  async churn(): Promise<void> {
    const { random, world, clients } = this;
    const living = clients.filter(({ alive }) => alive);
    const victim = living[random.below(Math.max(living.length, 1))];
    switch (random.below(14)) {
      case 0:
      case 1:
      case 2:
        this.add(null);
        break;
      case 3:
        this.addStatic(`static-${random.below(3)}`);
        break;
      case 4:
        victim?.die();
        break;
      case 5:
        if (victim !== undefined) {
          victim.die();
          void world.leave({ memberId: victim.memberId, groupInstanceId: victim.instanceId });
        }
        break;
      case 6:
        world.log.failure = "NOT_ENOUGH_REPLICAS";
        break;
      case 7:
        await world.restart();
        break;
      default:
        world.log.failure = null;
    }
  }

  /** The main loop: clients act, the writes are flushed and sometimes left uncommitted, and time advances. */
  async run(steps: number, churn: boolean): Promise<void> {
    const { random, world } = this;
    for (let step = 0; step < steps; step++) {
      if (churn && random.below(4) === 0) await this.churn();
      for (const client of this.clients) client.step(world.clock.ticksMs());
      if (churn && random.below(3) === 0) world.clock.endTurn();
      else await world.turn();
      await world.pass(random.below(1500));
      this.clients = this.clients.filter(({ alive }) => alive);
    }
  }

  async check(): Promise<void> {
    const members = this.world.describe();
    const living = this.clients.filter(({ alive }) => alive);
    if (living.length === 0) {
      expect(["Empty", "Dead"]).toContain(members.groupState);
    } else {
      expect(members.groupState).toBe("Stable");
      expect(members.members.map(({ memberId }) => memberId).sort()).toEqual(living.map((c) => c.memberId).sort());
      expect(living.flatMap((c) => c.owned).sort((a, b) => a - b)).toEqual(
        Array.from({ length: partitions }, (_, i) => i),
      );
    }
    const { t } = await this.world.fetch(["t"]);
    expect(t).toBeGreaterThanOrEqual(this.acknowledged);
  }

  private add(instanceId: string | null): void {
    if (this.clients.length < 8) this.clients.push(new Client(this, `client ${this.names++}`, instanceId));
  }

  /** A second process with the same instance id replaces the first, whether or not that is still running. */
  private addStatic(instanceId: string): void {
    for (const client of this.clients) if (client.instanceId === instanceId) client.die();
    this.add(instanceId);
  }
}

const seeds = seedsOf(40);

test.each(seeds)("a group survives churn, failing appends and restarts (seed %d)", async (seed) => {
  const model = new Model(seed);
  await model.world.load();
  for (let round = 0; round < 4; round++) {
    await model.run(60, true);
    model.world.log.failure = null;
    await model.run(120, false);
    await model.check();
    const before = model.world.describe();
    await model.world.restart();
    // If the append of an empty generation fails, the previous one is restored and its members time out.
    if (before.groupState === "Stable") expect(model.world.describe()).toEqual(before);
  }
});
