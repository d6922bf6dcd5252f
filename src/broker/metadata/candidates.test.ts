import { expect, test } from "bun:test";
import { applyRecords } from "./apply.ts";
import {
  appliedMinInsync,
  candidatesOf,
  comparedReplicas,
  comparesLogs,
  comparisonFeatures,
  isComparisonFeature,
  MIN_INSYNC,
  minInsyncOfEach,
} from "./candidates.ts";
import { emptyImage } from "./image.ts";
import { record } from "./records/record.ts";

/** Each broker has its id as `min.insync.replicas` in its file, and only broker 3 fsyncs. */
const brokers = new Map(
  [2, 3].map((id) => [id, { id, endpoints: new Map(), features: new Map(comparisonFeatures(id === 3, id)) }]),
);
const cluster = { ...emptyImage(), brokers };
const partition = { replicas: [1, 2, 3], isr: [], elr: [], lastKnownElr: [] };

test.each(["isr", "elr", "lastKnownElr", "formerIsr"])("a replica in %s is a candidate", (list) => {
  expect(candidatesOf({ ...partition, [list]: [2, 9] })).toEqual([2]);
});

test("the features say which brokers fsync, and are told from finalized ones", () => {
  expect(comparedReplicas(cluster, partition, () => "down").map(({ fsyncs }) => fsyncs)).toEqual([false, false, true]);
  const names = comparisonFeatures(true, 1).map(([name]) => name);
  expect([...names, "metadata.version"].filter(isComparisonFeature)).toEqual(names);
});

test("a single replica is not compared, and an unregistered broker does not prevent a comparison", () => {
  expect([[2], [1, 2]].map((replicas) => comparesLogs(cluster, { replicas }))).toEqual([false, true]);
});

test("min.insync.replicas is the topic's, the broker's, the cluster's or the file's, and at most all replicas", () => {
  let image = cluster;
  const set = (resourceType: number, resourceName: string, value: string) => {
    image = applyRecords(image, [record("ConfigRecord", { resourceType, resourceName, name: MIN_INSYNC, value })]);
    return [minInsyncOfEach(image, "t", [1, 2, 3]), appliedMinInsync(image, "t", [1, 2, 3])];
  };
  expect(set(2, "other", "3")).toEqual([[1, 2, 3], 1]);
  expect(set(4, "", "2")).toEqual([[2, 2, 2], 2]);
  expect(set(4, "3", "1")).toEqual([[2, 2, 1], 1]);
  expect(set(2, "t", "9")).toEqual([[3, 3, 3], 3]);
});
