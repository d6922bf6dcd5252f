import { expect, test } from "bun:test";
import { MissingJournalEntries } from "../../../../../storage/log-dir/corrupt-journal.ts";
import { fixture, silent } from "../../../../../storage/testing/log-fixture.ts";
import { emptyImage } from "../../../metadata/image.ts";
import { TOPIC_ID } from "../../testing/lone-replica.ts";
import { CopyRepairs } from "./copy-repairs.ts";

const alone = { leader: 1, replicas: [1], isr: [1], elr: [], lastKnownElr: [], directories: ["directory"] };

/** Broker 1 has the only replicas of three partitions. */
function started(clock, corruptLogs) {
  const topic = { id: TOPIC_ID, name: "orders", partitions: new Map([0, 1, 2].map((n) => [n, alone])) };
  const replaced = { all: [], of: () => undefined, abandonedCopiesOf: () => [] };
  const manifests = { found: [], take: () => undefined };
  const parts = { replaced, manifests, kept: { randomId: () => "id" }, salvaged: { mayLoad: () => false } };
  const repairs = new CopyRepairs({
    nodeId: 1,
    clock,
    logger: silent,
    directories: [{ path: "/a", offline: null, logs: new Map(), corruptLogs, ...parts }],
    image: () => ({
      ...emptyImage(),
      features: {},
      topicsById: new Map([[TOPIC_ID, topic]]),
      topicsByName: new Map([["orders", topic]]),
    }),
    replicaOf: () => undefined,
  });
  repairs.start();
  return repairs;
}

test.each([
  ["one corrupt journal", new MissingJournalEntries("/a"), false],
  ["their own corrupt segments", new Error("CRC mismatch"), true],
])("whether a disk is suspect after three logs fail to load because of %s", (_, error, isSuspect) => {
  const repairs = started(fixture().clock, new Map([0, 1, 2].map((n) => [`orders-${n}`, error])));
  expect([repairs.unfinished.length, repairs.history.isSuspect("/a")]).toEqual([3, isSuspect]);
});
