import { expect, test } from "bun:test";
import { commandOverview } from "./command-groups.ts";
import { tools } from "./command-list.ts";

test("the help has each command once, and begins with start and status", () => {
  const listed = commandOverview(tools).match(/(?<=^ {2})\S+/gm);
  expect(listed.toSorted()).toEqual([...Object.keys(tools), "start", "storage", "verify", "recover"].sort());
  expect(listed.slice(0, 2)).toEqual(["start", "status"]);
});
