import { expect, test } from "bun:test";
import { clusterImage, controllerState } from "../testing/controller-fixture.ts";
import { testRandom } from "../testing/random-records.ts";
import { placeReplicas, type UsableBroker, usableBrokers } from "./placement.ts";

function brokers(count: number, racks: number): UsableBroker[] {
  return Array.from({ length: count }, (_, id) => ({
    id,
    rack: racks === 0 ? null : `rack-${id % racks}`,
    fenced: false,
  }));
}

test.each([
  [1, 0, 1],
  [3, 0, 2],
  [6, 3, 3],
  [6, 2, 3],
  [9, 3, 2],
])("%d brokers on %d racks, factor %d: replicas differ, leaders and replicas are even", (count, racks, factor) => {
  const partitions = count * 10;
  const placed = placeReplicas(brokers(count, racks), partitions, factor, testRandom(3));
  const leads = new Array(count).fill(0);
  const hosts = new Array(count).fill(0);
  for (const replicas of placed) {
    expect(new Set(replicas).size).toBe(factor);
    leads[replicas[0]!]++;
    for (const id of replicas) hosts[id]++;
  }
  expect(Math.max(...leads) - Math.min(...leads)).toBeLessThanOrEqual(4);
  expect(Math.max(...hosts) - Math.min(...hosts)).toBeLessThanOrEqual(factor * 4);
});

test("with as many racks as replicas, each replica is on another rack", () => {
  for (const replicas of placeReplicas(brokers(9, 3), 50, 3, testRandom(8))) {
    expect(new Set(replicas.map((id) => id % 3)).size).toBe(3);
  }
});

test("a fenced broker is used only if necessary, and never as the first replica", () => {
  const some = brokers(3, 0).map((broker) => ({ ...broker, fenced: broker.id === 1 }));
  for (const replicas of placeReplicas(some, 20, 2, testRandom(1))) expect(replicas).not.toContain(1);
  for (const replicas of placeReplicas(some, 20, 3, testRandom(1))) expect(replicas[2]).toBe(1);
});

test.each([
  [0, 1, "Invalid replication factor 0: the replication factor must be positive."],
  [
    4,
    1,
    "The target replication factor of 4 cannot be reached because only 3 broker(s) are registered or some brokers " +
      "have all their log directories cordoned.",
  ],
] as const)("factor %d is rejected", (factor, partitions, message) => {
  expect(() => placeReplicas(brokers(3, 0), partitions, factor, testRandom(1))).toThrow(message);
});

test.each([
  [6, 3, 0, 3],
  [8, 4, 2, 3],
  [7, 3, 0, 2],
  [6, 2, 0, 3],
  [8, 2, 0, 4],
])("%d brokers on %d hosts and %d racks, factor %d: no host has more than its share", (count, hosts, racks, factor) => {
  const all = brokers(count, racks).map((broker) => ({ ...broker, machine: broker.id % hosts }));
  for (const replicas of placeReplicas(all, 200, factor, testRandom(5))) {
    expect(new Set(replicas).size).toBe(factor);
    const onHosts = [...Map.groupBy(replicas, (id) => id % hosts).values()].map(({ length }) => length);
    expect(Math.max(...onHosts)).toBe(Math.ceil(factor / hosts));
    if (racks > 0) expect(new Set(replicas.map((id) => id % racks)).size).toBe(racks);
  }
});

test("a rack whose brokers are all fenced gets followers, and no leader", () => {
  const some = brokers(3, 3).map((broker) => ({ ...broker, fenced: broker.id !== 1 }));
  for (const replicas of placeReplicas(some, 6, 3, testRandom(1))) {
    expect([replicas[0], replicas.toSorted()]).toEqual([1, [0, 1, 2]]);
  }
});

test("the partitions of one leader have different followers, which share its load after a failure", () => {
  for (const racks of [0, 4]) {
    const placed = placeReplicas(brokers(4, racks), 200, 2, testRandom(1));
    expect(new Set(placed.map(String)).size).toBe(12);
  }
});

test("separating hosts keeps the leaders, avoids fenced brokers, and spreads the followers", () => {
  const plain = brokers(7, 0).map((broker) => ({ ...broker, fenced: broker.id === 0 }));
  const onHosts = plain.map((broker) => ({ ...broker, machine: broker.id % 2 }));
  const [before, placed] = [plain, onHosts].map((all) => placeReplicas(all, 120, 2, testRandom(5)));
  expect(placed.map(([leader]) => leader)).toEqual(before.map(([leader]) => leader));
  const [onFenced, ...counts] = plain.map(({ id }) => placed.filter((replicas) => replicas.includes(id)).length);
  expect(onFenced).toBe(0);
  expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(4);
});

test.each([0, 3])("topics with one partition are spread over all brokers, on %d racks", (racks) => {
  const random = testRandom(1);
  expect(new Set(Array.from({ length: 30 }, () => placeReplicas(brokers(3, racks), 1, 1, random)).flat(2)).size).toBe(
    3,
  );
});

test.each([
  [3, 2],
  [3, 4],
  [5, 3],
])("%d machines with %d nodes each: replicas are on three machines in one lane, and even", (machines, nodes) => {
  const all = Array.from({ length: machines * nodes }, (_, n) => {
    const id = (n % machines) + 1_000 * Math.floor(n / machines);
    return { id, machine: n % machines, rack: null, fenced: false };
  });
  for (let seed = 1; seed <= 20; seed++) {
    const placed = placeReplicas(all, all.length * 10, 3, testRandom(seed));
    for (const replicas of placed) {
      expect(new Set(replicas.map((id) => id % 1_000)).size).toBe(3);
      expect(new Set(replicas.map((id) => Math.floor(id / 1_000))).size).toBe(1);
    }
    for (const { id } of all) expect(Math.abs(placed.filter((ids) => ids.includes(id)).length - 30)).toBeLessThan(10);
  }
});

test("machines on one loopback address get one replica each", () => {
  const brokers = usableBrokers(controllerState(clusterImage([1, 2, 3, 1001].map((id) => ({ id })))));
  for (const replicas of placeReplicas(brokers, 12, 3, { below: () => 0 }))
    expect(replicas.map((id) => id % 1_000).sort()).toEqual([1, 2, 3]);
});
