import { afterAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporary } from "../../tests/harness/place.ts";
import { readTimes, timesOf, updateTimes, writeTimes } from "./job-times.ts";

const place = temporary("job-times");
afterAll(() => place.remove());
const path = join(place.path, "seconds.json");

test("a run's times replace the recorded ones, with both tiers of a folder added up", () => {
  const old = { cpu: 9, wall: 9 };
  writeTimes(path, { "a/": old, "kept/": old, "deleted/": old });
  const run = { name: "a/", seconds: 2, cpuSeconds: 1.2 };
  updateTimes(path, timesOf([run, run]), ["a/", "kept/"]);
  expect(readTimes(path)).toEqual({ "a/": { cpu: 3, wall: 4 }, "kept/": old });
});

test("another JSON file is not taken for times", () => {
  writeFileSync(path, '{ "a/": 3 }');
  expect(() => readTimes(path)).toThrow("does not have the times");
});
