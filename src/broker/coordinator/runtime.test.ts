import { beforeEach, describe, expect, test } from "bun:test";
import { isControl } from "../../../protocol/records/batch.ts";
import { buildBatch, buildControlBatch } from "../../../protocol/records/builder.ts";
import { Draft } from "./draft.ts";
import { replyOnly } from "./outcome.ts";
import { type Event, entry, errorOf, isSettled, utf8, ValuesWorld } from "./testing/values-world.ts";

let world: ValuesWorld;
beforeEach(async () => {
  world = new ValuesWorld();
  await world.elect();
});

test("the listener receives each committed state, and null on unloading", async () => {
  void world.put("a", "1");
  world.clock.endTurn();
  void errorOf(world.put("b", "2"));
  expect(world.published.splice(0)).toEqual([{}]);
  world.log.commit();
  expect(world.published.splice(0)).toEqual([{ a: "1@0" }]);
  world.runtime.resign(0, null);
  expect(world.published).toEqual([null]);
});

test("the listener receives a loaded state only once all of it is committed", async () => {
  void errorOf(world.put("a", "1"));
  world.clock.endTurn();
  world.runtime.resign(0, null);
  world.published.length = 0;
  await world.elect(1);
  expect(world.published.splice(0)).toEqual([]);
  world.log.commit();
  expect(world.published).toEqual([{ a: "1@0" }]);
});

describe("a write", () => {
  test("waits for its commit; until then only the shard itself sees it", async () => {
    const reply = world.put("a", "1") as Promise<string>;
    expect(world.shard.state).toEqual({ a: "1@0" });
    world.clock.endTurn();
    expect(await isSettled(reply)).toBe(false);
    expect(world.committed()).toEqual({});
    expect(world.runtime.awaitedOffset(0)).toBe(1);
    world.log.commit();
    expect(await reply).toBe("ok");
    expect(world.runtime.awaitedOffset(0)).toBeNull();
    expect(world.committed()).toEqual({ a: "1@0" });
  });

  test("shares the batch of its turn with the others", async () => {
    const replies = [world.put("a", "1"), world.put("b", "2"), world.put("a", "3")];
    world.turn();
    await Promise.all(replies);
    expect(world.log.appends).toBe(1);
    expect(world.committed()).toEqual({ a: "3@2", b: "2@1" });
  });

  test("without records completes at once, unless it read uncommitted state", async () => {
    const look = () => world.runtime.write(0, (shard) => replyOnly(Object.keys(shard.state).join()));
    expect(look()).toBe("");
    const written = world.put("a", "1");
    const seen = look();
    expect(seen).toBeInstanceOf(Promise);
    world.clock.endTurn();
    const seenLater = look() as Promise<string>;
    expect(await isSettled(seenLater)).toBe(false);
    world.log.commit();
    expect(await Promise.all([written, seen, seenLater])).toEqual(["ok", "a", "a"]);
    expect(look()).toBe("a");
  });

  test("whose append fails is reverted with its whole batch; the next one succeeds", async () => {
    void world.put("a", "1");
    world.turn();
    const before = world.shard.state;
    world.log.failure = "NOT_ENOUGH_REPLICAS";
    const replies = [world.put("a", "2"), world.put("b", "3"), world.runtime.write(0, () => replyOnly("read"))];
    world.clock.endTurn();
    expect(await Promise.all(replies.map(errorOf))).toEqual(replies.map(() => "NOT_ENOUGH_REPLICAS"));
    expect(world.shard.state).toBe(before);
    world.log.failure = null;
    const reply = world.put("b", "4");
    world.turn();
    expect(await reply).toBe("ok");
    expect(world.committed()).toEqual({ a: "1@0", b: "4@1" });
  });

  test("that does not commit in time fails, and may still commit later", async () => {
    const reply = world.put("a", "1");
    world.clock.endTurn();
    world.clock.advance(4999);
    expect(await isSettled(reply as Promise<string>)).toBe(false);
    world.clock.advance(1);
    expect(await errorOf(reply)).toBe("REQUEST_TIMED_OUT");
    world.log.commit();
    expect(world.committed()).toEqual({ a: "1@0" });
  });

  test("without records gets its own full timeout, also behind expired waiters or loaded records", async () => {
    const look = () => errorOf(world.runtime.write(0, () => replyOnly("read")));
    const written = errorOf(world.put("a", "1"));
    world.clock.endTurn();
    world.clock.advance(3000);
    const soon = look();
    world.clock.advance(2000);
    expect(await written).toBe("REQUEST_TIMED_OUT");
    expect(await isSettled(soon)).toBe(false);
    const later = look();
    world.clock.advance(3000);
    expect(await soon).toBe("REQUEST_TIMED_OUT");
    world.clock.advance(2000);
    expect(await isSettled(later)).toBe(true);
    world.runtime.resign(0, 1);
    await world.elect(2);
    const loaded = look();
    world.clock.advance(5000);
    expect(await isSettled(loaded)).toBe(true);
  });

  test("too large for the log fails alone: others of its turn do not share its batch", async () => {
    world.log.batchBytes = 200;
    const replies = [
      world.put("a", "1"),
      world.put("b", "x".repeat(200)),
      world.runtime.write(0, () => replyOnly("read")),
      world.put("c", "3"),
    ];
    world.turn();
    expect(await Promise.all(replies.map(errorOf))).toEqual([
      "returned ok",
      "MESSAGE_TOO_LARGE",
      "returned read",
      "returned ok",
    ]);
    expect(world.committed()).toEqual({ a: "1@0", c: "3@1" });
  });

  test("too large for the open batch starts another one", async () => {
    world.log.batchBytes = 200;
    const replies = ["a", "b", "c"].map((key) => world.put(key, "x".repeat(60)));
    world.turn();
    expect(await Promise.all(replies)).toEqual(["ok", "ok", "ok"]);
    expect(world.log.appends).toBe(3);
  });

  test("of many records is split if it is splittable, and is otherwise too large", async () => {
    world.log.batchBytes = 200;
    const put = (splittable: boolean) =>
      world.runtime.write(0, () => {
        const draft = new Draft<Event>();
        for (const key of ["a", "b", "c"]) draft.write(entry(key, "x".repeat(60)));
        if (splittable) draft.splittable();
        return draft.outcome("ok");
      });
    const whole = put(false);
    world.turn();
    expect(await errorOf(whole)).toBe("MESSAGE_TOO_LARGE");
    expect(world.shard.state).toEqual({});
    const split = put(true);
    world.turn();
    expect(await split).toBe("ok");
    expect(Object.keys(world.committed())).toEqual(["a", "b", "c"]);
  });

  test("whose record cannot be applied fails only its own batch", async () => {
    const replies = [world.put("a", "1"), world.put("poison", "1")];
    expect(await errorOf(replies[0])).toContain("cannot be applied");
    expect(await errorOf(replies[1])).toContain("cannot be applied");
    expect(world.shard.state).toEqual({});
    expect(world.log.appends).toBe(0);
  });

  test("ahead of the log is not applied; the shard receives its result", async () => {
    const ahead = (name: string) =>
      world.runtime.write(0, () => {
        const draft = new Draft<Event>();
        draft.writeAhead(entry("a", name), { name });
        return draft.outcome(name);
      });
    const stored = ahead("first");
    expect(world.shard.state).toEqual({});
    world.clock.endTurn();
    expect(world.shard.outcomes).toEqual([]);
    world.log.commit();
    expect(await stored).toBe("first");
    world.log.failure = "NOT_LEADER_OR_FOLLOWER";
    const rejected = ahead("second");
    world.clock.endTurn();
    expect(await errorOf(rejected)).toBe("NOT_LEADER_OR_FOLLOWER");
    expect(world.shard.outcomes).toEqual([
      ["first", null],
      ["second", "NOT_LEADER_OR_FOLLOWER"],
    ]);
  });
});

describe("a parked request", () => {
  const park = () =>
    world.runtime.park<string>(0, (shard, _, ticket) => {
      shard.waiting.push(ticket);
      return new Draft<Event>().outcome(undefined);
    });
  const respond = (ticket: number, response: unknown) =>
    world.runtime.write(0, () => {
      const draft = new Draft<Event>();
      draft.respond(ticket, response);
      return draft.outcome("returned");
    });

  test("is completed by a later operation", async () => {
    const reply = park() as Promise<string>;
    expect(await isSettled(reply)).toBe(false);
    expect(respond(world.shard.waiting[0] as number, "now")).toBe("returned");
    expect(await reply).toBe("now");
  });

  test("completes at once if the shard has the response", () => {
    const reply = world.runtime.park<string>(0, (_, __, ticket) => {
      const draft = new Draft<Event>();
      draft.respond(ticket, "at once");
      return draft.outcome(undefined);
    });
    expect(reply).toBe("at once");
  });

  test("fails if its record cannot be appended", async () => {
    const reply = world.runtime.park<string>(0, () => {
      const draft = new Draft<Event>();
      draft.write(entry("a", "1"));
      return draft.outcome(undefined);
    });
    world.log.failure = "KAFKA_STORAGE_ERROR";
    world.clock.endTurn();
    expect(await errorOf(reply)).toBe("KAFKA_STORAGE_ERROR");
  });

  test("gets the shard's final response on unloading", async () => {
    const reply = park();
    world.runtime.resign(0, 1);
    expect(await reply).toBe("unloaded");
  });
});

describe("leading and losing a partition", () => {
  test("loading the written records in slices gives the same state", async () => {
    for (let i = 0; i < 20; i++) void world.put(`key ${i % 7}`, i % 5 === 0 ? null : `value ${i}`);
    world.turn();
    for (let i = 0; i < 20; i++) {
      void world.put(`key ${i % 3}`, `again ${i}`);
      world.turn();
    }
    const before = world.shard.state;
    world.runtime.resign(0, 1);
    await world.elect(2);
    expect(world.shards).toHaveLength(2);
    expect(world.shard.state).toEqual(before);
    expect(world.committed()).toEqual(before);
    expect(world.logger.lines.some((line) => line.includes("from values-0: 40 records"))).toBe(true);
  });

  test.each([1, 2, 4, 5])("a high watermark that catches up in read %d of 5 leaves the newest state", async (reads) => {
    for (let i = 0; i < 5; i++) {
      void world.put("a", `${i}`);
      world.turn();
    }
    world.runtime.resign(0, 1);
    world.published.length = 0;
    world.log.forgetHighWatermark(reads);
    await world.elect(2);
    expect([world.committed(), world.published]).toEqual([{ a: "4@4" }, [{ a: "4@4" }]]);
  });

  test("all loaded records are readable at once: the previous leader may have committed them", async () => {
    void world.put("a", "1");
    world.turn();
    const unknown = errorOf(world.put("a", "2"));
    world.clock.endTurn();
    world.runtime.resign(0, 1);
    expect(await unknown).toBe("NOT_COORDINATOR");
    await world.elect(2);
    expect(world.shard.state).toEqual({ a: "2@1" });
    expect(world.committed()).toEqual({ a: "2@1" });
    void world.put("a", "3");
    world.clock.endTurn();
    expect(world.committed()).toEqual({ a: "2@1" });
    world.log.commit();
    expect(world.committed()).toEqual({ a: "3@2" });
  });

  test("transactional records and their markers reach the shard", async () => {
    world.runtime.resign(0, 1);
    const key = utf8.encode("a");
    const record = { timestamp: 1, key, value: key };
    world.log.put(buildBatch([record], { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true }));
    for (const type of ["COMMIT", "ABORT"] as const) {
      world.log.put(
        buildControlBatch(type, new Uint8Array(6), 2, { producerId: 7, producerEpoch: 0, isTransactional: true }),
      );
    }
    await world.elect(2);
    expect(world.shard.markers).toEqual(["7 true", "7 false"]);
  });

  test("a marker keeps its place among the records, and completes once it is committed", async () => {
    void world.put("a", "1");
    const facts = { producerId: 7, producerEpoch: 0, isTransactional: true };
    const batch = buildControlBatch("COMMIT", new Uint8Array(6), 2, facts);
    let ended = false;
    const end = world.runtime.endTransaction(0, { batch, producerId: 7, committed: true, transactionVersion: 0 });
    void end.then(() => {
      ended = true;
    });
    const after = world.put("b", "1");
    world.clock.endTurn();
    await Promise.resolve();
    expect([world.shard.markers, ended]).toEqual([["7 true"], false]);
    expect(world.log.batchesOf().map((each) => isControl(each, 0))).toEqual([false, true, false]);
    world.log.commit();
    await end;
    expect(await after).toBe("ok");
    expect(world.shard.state).toEqual({ a: "1@0", b: "1@2" });
  });

  test("requests get the right error before, during and after loading", async () => {
    const { runtime } = new ValuesWorld();
    expect(() => runtime.read(0, () => 0)).toThrow("not the leader of");
    void world.put("a", "1");
    world.turn();
    world.runtime.resign(0, 1);
    const loading = world.runtime.elect(0, 2);
    expect(() => world.committed()).toThrow("is loading");
    world.clock.advance(0);
    world.runtime.resign(0, 3);
    expect(() => world.committed()).toThrow("not the leader of");
    for (let i = 0; i < 10; i++) {
      await Promise.resolve();
      world.clock.advance(0);
    }
    await loading;
    expect(() => world.committed()).toThrow("not the leader of");
  });

  test("a stale resignation is ignored, and a re-election of the same broker keeps the state", async () => {
    const reply = world.put("a", "1");
    world.runtime.resign(0, 0);
    await world.runtime.elect(0, 5);
    expect(world.shards).toHaveLength(1);
    world.turn();
    expect(await reply).toBe("ok");
  });

  test("a resignation fails the pending requests", async () => {
    const appended = world.put("a", "1");
    world.clock.endTurn();
    const open = world.put("b", "1");
    world.runtime.resign(0, null);
    expect(await Promise.all([errorOf(appended), errorOf(open)])).toEqual(["NOT_COORDINATOR", "NOT_COORDINATOR"]);
  });

  test("a log that is lost is loaded again as soon as it can be", async () => {
    void world.put("a", "1");
    world.turn();
    const reply = world.put("a", "2");
    world.log.lose();
    expect(await errorOf(reply)).toBe("NOT_COORDINATOR");
    for (let i = 0; i < 10; i++) {
      await Promise.resolve();
      world.clock.advance(0);
    }
    expect(world.committed()).toEqual({ a: "1@0" });
  });

  test("a log with an unexpected end offset is reloaded", async () => {
    void world.put("a", "1");
    world.turn();
    world.log.put(buildBatch([{ timestamp: 1, key: utf8.encode("b"), value: utf8.encode("9") }]));
    const reply = world.put("a", "2");
    world.clock.endTurn();
    expect(await errorOf(reply)).toBe("NOT_COORDINATOR");
    await new Promise(setImmediate);
    world.log.commit();
    expect(world.committed()).toEqual({ a: "2@2", b: "9@1" });
  });
});

describe("timers", () => {
  const set = (key: string, afterMs: number, name: string | null) =>
    world.runtime.write(0, () => {
      const draft = new Draft<Event>();
      if (name === null) draft.cancelTimer(key);
      else draft.setTimer(key, afterMs, { name });
      return draft.outcome("set");
    });

  test("fire once, when they are due", () => {
    void set("a", 100, "late");
    void set("b", 50, "early");
    world.clock.advance(99);
    expect(world.shard.fired).toEqual(["early"]);
    world.clock.advance(1000);
    expect(world.shard.fired).toEqual(["early", "late"]);
  });

  test.each([
    ["later", 100, 300],
    ["sooner", 300, 100],
  ])("set again %s they only fire the second time", (_, firstMs, secondMs) => {
    void set("a", firstMs, "first");
    world.clock.advance(50);
    void set("a", secondMs, "second");
    world.clock.advance(secondMs - 1);
    expect(world.shard.fired).toEqual([]);
    world.clock.advance(1);
    expect(world.shard.fired).toEqual(["second"]);
    world.clock.advance(1000);
    expect(world.shard.fired).toEqual(["second"]);
  });

  test("cancelled, or of an unloaded shard, they do not fire", () => {
    void set("a", 100, "first");
    void set("b", 100, "second");
    void set("a", 0, null);
    const { shard } = world;
    world.clock.advance(50);
    world.runtime.resign(0, 1);
    world.clock.advance(1000);
    expect(shard.fired).toEqual([]);
  });
});

test("long loads run one after the other; a short one, or one behind a resigned one, does not wait", async () => {
  const record = { timestamp: 0, key: Uint8Array.of(97), value: Uint8Array.of(49) };
  const read = world.log.read.bind(world.log);
  const reads: number[] = [];
  world.log.read = (topic, partition, offset, bytesMax) => {
    reads.push(partition);
    return partition === 1 ? new Promise(() => {}) : read(topic, partition, offset, bytesMax);
  };
  const loads = [1, 2, 3, 4].map((partition) => {
    for (const _ of [1, 2]) world.log.put(buildBatch(Array(partition === 4 ? 1 : 600).fill(record)), partition);
    return world.runtime.elect(partition, 0);
  });
  for (let steps = 0; !(await isSettled(loads[3] as Promise<void>)); steps++) {
    expect(steps).toBeLessThan(1_000_000);
    world.clock.advance(0);
  }
  expect(reads.splice(0).sort()).toEqual([1, 4, 4]);
  world.runtime.resign(1, null);
  for (let steps = 0; !(await isSettled(loads[2] as Promise<void>)); steps++) {
    expect(steps).toBeLessThan(1_000_000);
    world.clock.advance(0);
  }
  expect(reads).toEqual([2, 2, 3, 3]);
});
