import { expect, test } from "bun:test";
import { testRandom } from "../../../broker/metadata/testing/random-records.ts";
import { applied, balanceOptions, brokersOf, partitionOn, plan, topicOn } from "../testing/snapshots.ts";
import { planMoves } from "./plan.ts";

const MB = 1 << 20;
const seeds = (count) => Array.from({ length: count }, (_, seed) => seed + 1);
const range = (values) => Math.max(...values) - Math.min(...values);
const drain = (...evacuate) => ({ balance: false, evacuate });
const copies = ({ moves }) => moves.flatMap(({ from, to }) => to.filter((id) => !from.includes(id))).length;

/** The largest difference between two brokers in any topic. */
function unevenness({ partitions }, ids) {
  const topics = [...Map.groupBy(partitions, ({ topic }) => topic).values()];
  const worst = (holds) =>
    Math.max(...topics.map((own) => range(ids.map((id) => own.filter((each) => holds(each, id)).length))));
  return Math.max(
    worst(({ replicas }, id) => replicas.includes(id)),
    worst(({ replicas }, id) => replicas[0] === id),
  );
}

function randomTopics(brokers, random, own) {
  return seeds(1 + random.below(8)).flatMap((index) => {
    const shape = [1 + random.below(30), 1 + random.below(Math.min(3, brokers.length))];
    return topicOn(brokers, `t${index}`, shape, random, own);
  });
}

test("growing spreads every topic within one, and copies at most 1.2 times the minimum", () => {
  for (const seed of seeds(60)) {
    const random = testRandom(seed);
    const old = 3 + random.below(4);
    const brokers = brokersOf(old + 1 + random.below(3));
    const before = { brokers, partitions: randomTopics(brokers.slice(0, old), random) };
    const grown = plan(before);
    const ids = brokers.map(({ id }) => id);
    expect(unevenness(applied(before, grown), ids), `seed ${seed}`).toBeLessThanOrEqual(1);
    expect(range(grown.brokers.map(({ after }) => after.replicas))).toBeLessThanOrEqual(1);
    const share = before.partitions.flatMap(({ replicas }) => replicas).length / brokers.length;
    expect(copies(grown), `seed ${seed}`).toBeLessThanOrEqual(1.2 * Math.ceil(share) * (brokers.length - old));
  }
});

test("a plan keeps the factor and every limit, and the plan for its result is empty", () => {
  for (const seed of seeds(300)) {
    const random = testRandom(seed);
    const [count, racks, perHost] = [2 + random.below(10), 1 + random.below(4), 1 + random.below(2)];
    const host = (id) => Math.floor(id / perHost);
    const empty = brokersOf(count, (id) => ({
      machine: host(id),
      rack: `r${host(id) % racks}`,
      isCordoned: random.below(12) === 0,
    }));
    const placedOn = empty.slice(0, 1 + random.below(count)).map((broker) => ({ ...broker, rack: null }));
    const partitions = randomTopics(placedOn, random, () => ({
      bytes: random.below(4) ** 4 * 20 * MB,
      bytesPerSecond: random.below(3) ** 3 * (seed % 2) * MB,
    }));
    const brokers = empty.map((broker) => {
      const usedBytes = partitions.reduce((sum, each) => sum + (each.replicas.includes(broker.id) ? each.bytes : 0), 0);
      const disk = { id: broker.id, usedBytes, totalBytes: usedBytes + (1 + random.below(20)) * 1_000 * MB };
      return { ...broker, disk: seed % 3 === 0 ? disk : null };
    });
    const first = plan({ brokers, partitions });
    const distinct = (ids, key) => new Set(ids.map((id) => brokers[id - 1][key])).size;
    for (const { from, to } of first.moves) {
      expect(new Set(to).size).toBe(from.length);
      expect(to.filter((id) => brokers[id - 1].isCordoned)).toEqual([]);
      for (const key of ["rack", "machine"]) expect(distinct(to, key)).toBeGreaterThanOrEqual(distinct(from, key));
    }
    const after = applied({ brokers, partitions }, first);
    const open = brokers.filter(({ isCordoned }) => !isCordoned).map(({ id }) => id);
    for (const { replicas } of seed % 3 === 0 ? [] : after.partitions) {
      if (!replicas.every((id) => open.includes(id))) continue;
      for (const key of ["rack", "machine"]) {
        expect(distinct(replicas, key), `seed ${seed}`).toBe(Math.min(replicas.length, distinct(open, key)));
      }
    }
    expect(plan(after).moves, `seed ${seed}`).toEqual([]);
  }
});

test("a drain moves the replicas of that broker, and touches no other partition", () => {
  for (const seed of seeds(60)) {
    const brokers = brokersOf(5);
    const random = { brokers, partitions: randomTopics(brokers, testRandom(seed)) };
    const before = applied(random, plan(random));
    const drained = plan(before, drain(4, 5));
    const leaving = before.partitions.flatMap(({ replicas }) => replicas.filter((id) => id > 3));
    expect(copies(drained)).toBe(leaving.length);
    for (const { from, to } of drained.moves)
      expect([from, to].map((ids) => Math.max(...ids) > 3)).toEqual([true, false]);
    expect(unevenness(applied(before, drained), [1, 2, 3]), `seed ${seed}`).toBeLessThanOrEqual(1);
  }
});

test("a drain that cannot keep a partition whole names the reason, and leaves that partition as it is", () => {
  const full = { id: 3, totalBytes: 10_000, usedBytes: 9_000 };
  const brokers = brokersOf(3, (id) => ({ disk: id === 3 ? full : null }));
  const partitions = [
    partitionOn("three", 0, [1, 2, 3]),
    partitionOn("triple", 0, [1, 2, 3]),
    partitionOn("large", 0, [1, 2]),
    partitionOn("offline", 0, [1], { leader: -1 }),
    partitionOn("moving", 0, [2, 1], { addingReplicas: [2], removingReplicas: [1] }),
  ];
  expect(plan({ brokers, partitions }, drain(1))).toMatchObject({
    moves: [],
    deferred: 1,
    problems: [
      "Topics three, triple need 3 replicas, but only 2 of the brokers can hold one. First add a broker.",
      "No broker has the disk space for a replica of large-0.",
      "offline-0 is offline, so there is no replica to copy from.",
    ],
  });
});

test("leaders are balanced without copying, and a preferred replica that does not lead is elected", () => {
  const partitions = seeds(6).map((index) => partitionOn("t", index, [1, 2, 3]));
  const { moves, bytes, brokers } = plan({ brokers: brokersOf(3), partitions });
  expect([moves.length, bytes, brokers.map(({ after }) => after.leaders)]).toEqual([4, 0, [2, 2, 2]]);
  expect(plan({ brokers: brokersOf(2), partitions: [partitionOn("t", 0, [1, 2], { leader: 2 })] }).moves).toEqual([
    { topic: "t", partition: 0, from: [1, 2], to: [1, 2], bytes: 0, reason: "leader" },
  ]);
});

test("the replication factor grows into other racks, and shrinks by the replicas that are behind", () => {
  const brokers = brokersOf(4, (id) => ({ rack: id <= 2 ? "a" : `r${id}` }));
  const to = (factor, partition) =>
    plan({ brokers, partitions: [partition] }, { balance: false, factors: new Map([["t", factor]]) }).moves[0].to;
  expect(to(3, partitionOn("t", 0, [1]))).toEqual([1, 3, 4]);
  expect(to(2, partitionOn("t", 0, [1, 2, 3]))).toEqual([1, 3]);
  expect(to(2, partitionOn("t", 0, [1, 2, 3], { isr: [1, 2] }))).toEqual([1, 2]);
});

test.each([
  ["bytes", { bytes: 1_000 * MB }],
  ["bytesPerSecond", { bytesPerSecond: 5 * MB }],
])("%s are evened out where the counts are even already", (key, heavy) => {
  const partitions = seeds(8).map((index) => partitionOn("t", index, [1 + (index % 2)], index % 2 === 0 ? heavy : {}));
  const { brokers, moves } = plan({ brokers: brokersOf(2), partitions });
  expect(range(brokers.map(({ after }) => after[key]))).toBe(0);
  expect(moves.map(({ reason }) => reason)).toEqual(["load", "load", "load", "load"]);
});

test("the leaders of busy partitions are spread", () => {
  const partitions = seeds(4).map((index) =>
    partitionOn("t", index, index <= 2 ? [1, 2] : [2, 1], { bytesPerSecond: index <= 2 ? 5 * MB : 0 }),
  );
  const snapshot = { brokers: brokersOf(2), partitions };
  const busy = applied(snapshot, plan(snapshot)).partitions.slice(0, 2);
  expect(busy.map(({ leader }) => leader).sort()).toEqual([1, 2]);
});

test("a filling disk gives up just enough, and a full one gets nothing", () => {
  const used = { 1: 8_500, 2: 1_000, 3: 7_900 };
  const brokers = brokersOf(3, (id) => ({ disk: { id, totalBytes: 10_000, usedBytes: used[id] } }));
  const partitions = [partitionOn("a", 0, [1]), partitionOn("b", 0, [1], { bytes: 10 }), partitionOn("c", 0, [2])];
  expect(plan({ brokers, partitions }).moves).toMatchObject([{ topic: "a", to: [2], reason: "disk" }]);
});

test("full disks are relieved by a broker with an elastic file system, but not by one that has not responded", () => {
  const partitions = [1, 2, 3].map((id) => partitionOn("t", id - 1, [id]));
  const movesWith = (isSilent) => {
    const full = (id) => ({ disk: { id, totalBytes: 10_000, usedBytes: 8_500 } });
    return plan({ brokers: brokersOf(3, (id) => (id === 3 ? { disk: null, isSilent } : full(id))), partitions }).moves;
  };
  expect(movesWith(false)).toContainEqual(expect.objectContaining({ to: [3], reason: "disk" }));
  expect(movesWith(true)).toEqual([]);
});

test("a partition that is being reassigned, or has a replica on a broker that is down, stays", () => {
  const brokers = brokersOf(4, (id) => ({ isLive: id !== 2 }));
  const partitions = seeds(8).map((index) =>
    index <= 4 ? partitionOn("t", index, [1, 2]) : partitionOn("u", index, [1, 3], { addingReplicas: [3] }),
  );
  expect(plan({ brokers, partitions })).toMatchObject({
    moves: [],
    problems: ["Broker 2 has replicas and is down: start it, or drain it."],
  });
});

test("planning takes steps in proportion to the partitions", () => {
  const brokers = brokersOf(100, (id) => ({ rack: `r${id % 3}` }));
  const random = testRandom(1);
  const partitions = seeds(100).flatMap((index) => topicOn(brokers.slice(0, 80), `t${index}`, [100, 3], random));
  const steps = Iterator.from(planMoves({ brokers, partitions }, balanceOptions)).reduce((count) => count + 1, 0);
  expect(steps / partitions.length).toBeGreaterThan(5);
  expect(steps / partitions.length).toBeLessThan(40);
});

test("a drain waits for the only other broker of its rack, unless that is drained too", () => {
  const brokers = brokersOf(4, (id) => ({ rack: `r${id % 2}`, isLive: id !== 3 }));
  const snapshot = { brokers, partitions: [partitionOn("t", 0, [1, 2])] };
  expect(plan(snapshot, drain(1))).toMatchObject({ moves: [], problems: [expect.stringContaining("needs broker 3")] });
  expect(plan(snapshot, drain(1, 3))).toMatchObject({ moves: [{ to: [4, 2] }], problems: [] });
});

test("a plan says why a broker whose disk is above 75 % gets nothing", () => {
  const brokers = brokersOf(2).map((each, id) => ({ ...each, disk: { id, totalBytes: 1e12, usedBytes: id * 77e10 } }));
  const { moves, limits } = plan({ brokers, partitions: topicOn(brokers.slice(0, 1), "t", [4, 1], testRandom(1)) });
  expect([moves, limits]).toEqual([[], [expect.stringMatching(/77 % full.* beyond 75 %/)]]);
});

test("a lower factor leaves the replicas on the broker that stays, unless they are behind", () => {
  const partitions = [0, 1, 2].map((index) => partitionOn("t", index, [1, 2, 3]));
  partitions.push(partitionOn("t", 3, [1, 2, 3], { isr: [1] }));
  const options = { balance: false, factors: new Map([["t", 1]]), keptBroker: 3 };
  const { moves } = plan({ brokers: brokersOf(3), partitions }, options);
  expect(moves.toSorted((a, b) => a.partition - b.partition).map(({ to }) => to)).toEqual([[3], [3], [3], [1]]);
});

test("machines that get more nodes, and give them up again, keep their partitions in lanes", () => {
  const [laneOf, hostOf] = [(id) => Math.floor((id - 1) / 3), (id) => (id - 1) % 3];
  const inLane = ({ partitions }) => partitions.filter(({ replicas }) => new Set(replicas.map(laneOf)).size === 1);
  for (const seed of seeds(40)) {
    const random = testRandom(seed);
    const brokers = brokersOf(3 * (2 + (seed % 3)), (id) => ({ machine: hostOf(id) }));
    const topics = seeds(4).map((n) => topicOn(brokers.slice(0, 3), `t${n}`, [4 + random.below(40), 3], random));
    const before = { brokers, partitions: topics.flat() };
    const grown = applied(before, plan(before));
    for (const { replicas } of grown.partitions) expect(new Set(replicas.map(hostOf)).size).toBe(3);
    const ids = brokers.map(({ id }) => id);
    expect(unevenness(grown, ids), `seed ${seed}`).toBeLessThanOrEqual(1);
    expect(inLane(grown).length / grown.partitions.length, `seed ${seed}`).toBeGreaterThan(0.85);
    const shrunk = applied(grown, plan(grown, drain(...ids.slice(-3))));
    expect(inLane(shrunk).length, `seed ${seed}`).toBeGreaterThanOrEqual(inLane(grown).length);
  }
});

test("a drain spreads the replicas over all nodes of a machine that has more than the others", () => {
  const brokers = brokersOf(7, (id) => ({ machine: Math.min(id, 4) }));
  const before = { brokers, partitions: topicOn(brokers.slice(0, 3), "t", [40, 3], testRandom(1)) };
  expect(plan(before, drain(3)).brokers.map(({ after }) => after.replicas)).toEqual([40, 40, 0, 10, 10, 10, 10]);
});

test("a drain that would put two replicas on one machine moves nothing", () => {
  const brokers = brokersOf(6, (id) => ({ machine: (id - 1) % 3 }));
  const before = { brokers, partitions: topicOn(brokers.slice(0, 3), "t", [4, 3], testRandom(1)) };
  expect(plan(before, drain(3, 6))).toMatchObject({
    moves: [],
    problems: ["Topic t has 3 replicas, and two would share a machine. Add a machine first."],
  });
  expect(plan(before, drain(3)).moves).toHaveLength(4);
});
