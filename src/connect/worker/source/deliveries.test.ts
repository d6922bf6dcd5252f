import { expect, test } from "bun:test";
import { Deliveries } from "./deliveries.ts";

function restarted(before: Deliveries): Deliveries {
  const next = new Deliveries();
  expect(next.restore(before.addTo([{ partition: {}, offset: { lsn: 1 } }])[0].offset)).toEqual({ lsn: 1 });
  return next;
}

test("partitions that are added while the task is stopped are one fault of the table's own topic", () => {
  const first = new Deliveries();
  first.sending("t", "renamed", 1);
  first.sending("t", "other", 2);
  expect(first.faultsAfter(0)).toEqual([]);
  const second = restarted(first);
  second.sending("t", "renamed", 4);
  const faults = second.faultsAfter(0);
  expect(faults).toMatchObject([{ topic: "t", kind: "reordered" }]);
  second.sending("t", "renamed", 4);
  expect(second.faultsAfter(faults[0].id)).toEqual([]);
});

test("the offset that passes a skipped record has the fault, and repetitions take no space", () => {
  const deliveries = new Deliveries();
  for (const topic of ["a", "b", "a", "a"]) deliveries.skipped(topic, "it was too large");
  expect(restarted(deliveries).faultsAfter(0)).toMatchObject([{ topic: "b" }, { topic: "a" }]);
});

test("a corrupt entry is named", () => {
  expect(() => new Deliveries().restore({ odradek_deliveries: "{}" })).toThrow("odradek_deliveries is corrupt");
});
