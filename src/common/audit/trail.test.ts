import { expect, test } from "bun:test";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { AuditQueue } from "./queue.ts";
import { auditProblems } from "./status.ts";
import { AuditTrail } from "./trail.ts";

const actor = { principal: "User:alice", host: "10.0.0.1", interface: "kafka" };
const topic = (resource, result = "OK") => ({ resourceType: "topic", resource, result });
const denial = (name) => ({ ...actor, category: "denial", action: "Fetch", ...topic(name, "DENIED") });

function setUp(isOn = true) {
  const clock = new FakeClock();
  const made = { clock, lines: [], events: [], failure: null };
  const logger = { info: (line) => made.lines.push(line), error: (line) => made.lines.push(line) };
  const random = { bytes: (length) => crypto.getRandomValues(new Uint8Array(length)) };
  const queue = isOn ? new AuditQueue({ clock, random, logger }) : null;
  queue?.start(async (events) => {
    if (made.failure !== null) throw new Error(made.failure);
    made.events.push(...events);
  });
  return Object.assign(made, { queue, trail: new AuditTrail(clock, logger, queue) });
}

test("with auditing off the log names the user of each change, on one line, and no timer runs", () => {
  const { trail, lines, clock } = setUp(false);
  trail.changed(actor, "DeleteTopics", [topic("a\nb"), topic("c", "UNKNOWN_TOPIC_OR_PARTITION")]);
  for (let n = 0; n < 3; n++) trail.changed(actor, "OffsetCommit", [topic("d")], true);
  trail.noted(denial("e"));
  expect(lines).toEqual([
    'DeleteTopics by "User:alice" from 10.0.0.1: topic "a\\nb"',
    'OffsetCommit by "User:alice" from 10.0.0.1: topic "d"',
  ]);
  expect(clock.pendingTimers).toBe(0);
});

test("repetitions are summed up each minute, and a series ends after a quiet one", async () => {
  const { trail, events, clock } = setUp();
  for (let n = 0; n < 50; n++) trail.noted(denial("a"));
  await clock.run(240_000, 60_000);
  expect([events.map(({ count }) => count), clock.pendingTimers]).toEqual([[1, 49], 0]);
  expect(events[1].timestamp).toBe(events[0].timestamp);
  trail.noted(denial("a"));
  await clock.run(1);
  expect(events).toHaveLength(3);
});

test("a flood of different denials is counted, and cut to a bounded size", async () => {
  const { trail, events, clock } = setUp();
  for (let n = 0; n < 1_500; n++) trail.noted(denial(`${n}`.padEnd(1_000, "x")));
  await clock.run(180_000, 10_000);
  expect(events.reduce((sum, { count }) => sum + count, 0)).toBe(1_500);
  expect([events.length, events[0].resource.length]).toEqual([1_002, 501]);
});

test("events wait through an outage; what is lost is counted and logged", async () => {
  const made = setUp();
  const { trail, queue, events, clock, lines } = made;
  made.failure = "no leader";
  trail.changed(actor, "CreateTopics", [topic("lost")]);
  await clock.run(200_000, 50_000);
  trail.changed(actor, "CreateTopics", [topic("kept")]);
  await clock.run(150_000, 50_000);
  made.failure = null;
  await clock.run(2_000, 500);
  expect([queue.writtenCount, queue.lostCount]).toEqual([2, 1]);
  expect(events).toMatchObject([{ resource: "kept" }, { action: "EventsLost", count: 1, details: "no leader" }]);
  expect(lines.at(-1)).toBe("Lost 1 audit event(s): no leader");

  made.failure = "no leader";
  trail.changed(
    actor,
    "CreateTopics",
    Array.from({ length: 20_005 }, (_, n) => topic(`t${n}`)),
  );
  expect(queue.lostCount).toBe(6);
  queue.close();
  expect([queue.lostCount, lines.at(-1)]).toEqual([20_006, expect.stringContaining("Lost 20004 audit event(s)")]);
});

test("a flood of denials or of reads does not hide a later read", async () => {
  const { trail, events, clock } = setUp();
  const read = (name) => ({ ...actor, category: "read", action: "Fetch", ...topic(name) });
  for (let n = 0; n < 1_500; n++) trail.noted(denial(`${n}`));
  trail.noted(read("after-denials"));
  for (let n = 0; n < 1_500; n++) trail.noted(read(`${n}`));
  trail.noted(read("after-reads"));
  await clock.run(1);
  expect(events.map(({ resource }) => resource).filter((name) => name.startsWith("after"))).toHaveLength(2);
});

test("health names events that are stuck, and for a day those that were lost", async () => {
  const made = setUp();
  const { trail, queue, clock } = made;
  const problems = () => auditProblems(1, queue.status()).map(({ message, cause }) => `${message}: ${cause}`);
  made.failure = "no leader";
  trail.changed(actor, "CreateTopics", [topic("a")]);
  await clock.run(5_000, 1_000);
  expect(problems()).toEqual([]);
  await clock.run(15_000, 1_000);
  expect(problems()).toEqual(["Node 1 cannot write 1 audit event: no leader"]);
  await clock.run(300_000, 10_000);
  expect(problems()).toEqual(["Node 1 has lost 1 audit event: no leader"]);
  await clock.run(86_400_000, 3_600_000);
  expect(problems()).toEqual([]);
});
