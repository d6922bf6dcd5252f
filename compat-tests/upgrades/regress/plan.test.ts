import { expect, test } from "bun:test";
import { planOf } from "./plan.ts";

const plans = (count) => Array.from({ length: count }, (_, index) => planOf(index + 1));
const choices = ({ nodes, fileSystem, fullPercent }) => [nodes, fileSystem, fullPercent >= 85];

test("four seeds have every pair of the main choices, and eight every combination", () => {
  for (const omitted of [0, 1, 2]) {
    expect(new Set(plans(4).map((plan) => choices(plan).toSpliced(omitted, 1).join())).size).toBe(4);
  }
  expect(new Set(plans(8).map((plan) => choices(plan).join())).size).toBe(8);
});

test("the default seeds have every step, a mirror, ACLs and a cluster of init", () => {
  const steps = new Set(plans(4).flatMap((plan) => plan.steps));
  expect([...steps].sort()).toEqual([
    "backup",
    "cuts",
    "downgrade",
    "purge",
    "restart",
    "return",
    "traffic",
    "upgrade",
  ]);
  expect(plans(4).some(({ isOfInit }) => isOfInit)).toBe(true);
  expect(plans(4).some(({ hasAcls }) => hasAcls)).toBe(true);
  expect(plans(4).some(({ hasMirror, idleTransactionalIds }) => hasMirror && idleTransactionalIds >= 20_000)).toBe(
    true,
  );
});

test.each(["hasDeleteDelay", "hasTiering", "hasShareGroup", "hasCapture", "hasBudget"])(
  "the default seeds have %s on one node and on three",
  (feature) => {
    const found = plans(4).filter((plan) => plan[feature] && (feature !== "hasDeleteDelay" || plan.hasMirror));
    expect(found.map(({ nodes }) => nodes).sort()).toEqual([1, 3]);
  },
);

test("nothing but the downgrade itself runs on the baseline", () => {
  const steps = plans(30).flatMap((plan) => plan.steps);
  expect(new Set(steps.filter((_, at) => steps[at - 1] === "downgrade"))).toEqual(new Set(["return"]));
});
