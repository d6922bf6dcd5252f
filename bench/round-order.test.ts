import { expect, test } from "bun:test";
import { inOrderOfRound } from "./round-order.ts";

const order = (labels, round, commit) =>
  inOrderOfRound(
    labels.map((label) => ({ label })),
    round,
    commit,
  ).map(({ label }) => label);

test("this tree and the other commit take turns after Apache", () => {
  const labels = ["Apache", "Odradek", "31bd0420", "Odradek, no fsync"];
  expect(order(labels, 0, "31bd0420")).toEqual(labels);
  expect(order(labels, 1, "31bd0420")).toEqual(["Apache", "31bd0420", "Odradek", "Odradek, no fsync"]);
  expect(order(["Apache", "Odradek"], 1, undefined)).toEqual(["Apache", "Odradek"]);
});
