/**
 * Every field of every mutating API gets invalid values of each kind, on Apache Kafka and on Odradek. The responses and
 * what is stored must be equal. Then Apache Kafka starts on Odradek's directory, and must load all that was accepted.
 * Apache's responses to the variants are recorded.
 */
import "./fixed-time.ts";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { LONG_ONLY } from "../../../base/testing/long.ts";
import { apis } from "../../../src/broker/apis/registry.ts";
import { type Broker, startApache } from "../../../tests/harness/brokers.ts";
import { RELEASE } from "../../../tests/harness/java.ts";
import { ERRORS_OF } from "../../../tests/harness/node-checks.ts";
import { apacheAvailable } from "../../../tests/harness/place.ts";
import { coordinated } from "./cases/share-groups.ts";
import { createTopic } from "./cases/steps.ts";
import { startOdradek } from "./first-producer-id.ts";
import { timelessSettings } from "./fixed-time.ts";
import { settings, subjects } from "./invalid/all.ts";
import { inventory } from "./invalid/inventory.ts";
import { compare, errorsOf, type Results, send, titleOf, VALID, variants } from "./invalid/run.ts";
import type { Subject } from "./invalid/subject.ts";
import { scalarPaths } from "./invalid/variants.ts";
import { loadDefinitions } from "./raw/fill.ts";
import { differencesOf } from "./raw/judge.ts";
import { condensed } from "./raw/recorded.ts";
import { runCase } from "./raw/run.ts";
import { RecordedResponses } from "./recorded-responses.ts";

const have = apacheAvailable() && loadDefinitions();

const recording = new RecordedResponses("invalid-input", ["compat-tests/apache/oracle/invalid/**"]);

/** They change nothing that outlives a connection or a fetch session. A new API is mutating until it matches. */
const readOnly =
  /^(Describe|List|Sasl)|Describe$|^(ApiVersions|(Offset)?Fetch|FetchSnapshot|OffsetForLeaderEpoch|Read\w+Summary)$/;

/** No valid request can have an element in these, so the table cannot vary one. */
const unsupported = /^StreamsGroupHeartbeat .*sourceTopicRegex\[\]$/;

/** Errors that Apache Kafka logs on a busy machine, whatever its directory holds. */
const races = [
  // An event of the controller was slow.
  /EventPerformanceMonitor/,
  // The node registered before its controller was active.
  /apiKey=\w+_REGISTRATION/,
  // The metadata records of its own shutdown reached a coordinator that had already stopped.
  /failed due to EventProcessor is closed/,
];

/** A reset of a share group's offsets bumps its epoch. Apache does that only after 4.4 (KAFKA-20910). */
const RESET_EPOCH = "ReadShareGroupState results[0].partitions[0].stateEpoch: Apache 1, Odradek 2";

/** Null without a response. */
function errorOf(results: Results, label: string): number | null {
  const leaves = results.get(label)?.[0]?.leaves;
  return leaves === undefined || leaves.has("closed") || leaves.has("silent") ? null : (errorsOf(leaves)[0] ?? 0);
}

const linesOf = (broker: Broker, pattern: RegExp) =>
  broker
    .output()
    .split("\n")
    .filter((line) => pattern.test(line))
    .map((line) => line.slice(0, 400));

/** Apache Kafka would spend much of its time on logging the requests and their stack traces. */
async function logOnlyFaults(apache: Broker): Promise<void> {
  const configs = [
    { name: "root", value: "FATAL" },
    { name: "org.apache.kafka.server.fault.LoggingFaultHandler", value: "ERROR" },
  ];
  const request = { resources: [{ resourceType: 8, resourceName: "1", configs }] };
  const [answer] = await runCase(
    apache,
    { title: "loggers", steps: [{ api: "IncrementalAlterConfigs", request }] },
    [],
  );
  expect(answer?.leaves.get("responses[0].errorCode")).toBe("0");
}

describe.skipIf(!have)("invalid input", () => {
  let apache: Broker | undefined;
  let odradek: Broker;
  beforeAll(async () => {
    // A group whose only offsets were deleted is loaded until compaction removes those records, in Apache Kafka too.
    // So the last test's two inventories are comparable only if no compaction runs between them.
    const options = {
      features: RELEASE,
      settings: { ...timelessSettings, ...settings, "log.cleaner.enable": "false" },
    };
    [apache, odradek] = await Promise.all([recording.isLive ? startApache(options) : undefined, startOdradek(options)]);
    odradek.expectErrors(ERRORS_OF.malformedTopology);
    if (apache !== undefined) await logOnlyFaults(apache);
  });
  afterAll(async () => {
    await apache?.dispose();
    await odradek?.dispose();
    recording.save();
  });

  /** In the recording, each response's step is the label of its variant. */
  async function ofApache(subject: Subject, number: number): Promise<Results> {
    const responses = await recording.of(`${number} ${titleOf(subject)}`, async () => {
      const results = await send(apache as Broker, subject, number);
      return [...results].flatMap(([step, each]) => each.map((response) => ({ ...response, step })));
    });
    return Map.groupBy(responses, ({ step }) => step);
  }

  test("every field of every mutating API is varied", () => {
    const varied = new Set(
      subjects.flatMap((subject) => variants(subject).map(({ path }) => `${subject.api} ${path}`)),
    );
    const fields = apis
      .filter(({ message }) => !readOnly.test(message.name))
      .flatMap(({ message: { name }, versions }) => scalarPaths(name, versions).map((path) => `${name} ${path}`));
    expect(fields.filter((field) => !varied.has(field) && !unsupported.test(field))).toEqual([]);
  });

  for (const [index, subject] of subjects.entries()) {
    test(titleOf(subject), async () => {
      const [theirs, ours] = await Promise.all([ofApache(subject, index + 1), send(odradek, subject, index + 1)]);
      for (const [label, responses] of ours) ours.set(label, responses.map(condensed));
      expect(errorOf(theirs, VALID), "the unchanged request").toBe(subject.error ?? 0);
      const { otherwise = {}, breaksApache } = subject;
      const found = compare(theirs, ours);
      if (subject.api === "AlterShareGroupOffsets") {
        expect(found.get(VALID)).toEqual([RESET_EPOCH]);
        for (const [label, lines] of found) if (lines.join() === RESET_EPOCH) found.delete(label);
      }
      expect([...found].filter(([label]) => !(label in otherwise))).toEqual([]);
      expect(
        Object.keys(otherwise).filter((label) => !found.has(label)),
        "no longer differs",
      ).toEqual([]);
      const pinned = { ...otherwise, ...breaksApache };
      expect(Object.fromEntries(Object.keys(pinned).map((label) => [label, errorOf(ours, label)]))).toEqual(pinned);
    });
  }

  test.skipIf(!recording.isLive)(`no variant has made Apache's controller resign ${LONG_ONLY}`, () => {
    expect(linesOf(apache as Broker, /Encountered .*fault/)).toEqual([]);
  });

  test("no variant has failed an assertion of Odradek", () => {
    expect(linesOf(odradek, /AssertionError|TypeError|RangeError|DecodeError/)).toEqual([]);
  });

  test("Apache Kafka loads all that Odradek has stored", async () => {
    await apache?.dispose();
    // The share coordinator lists nothing, but responds only once it has loaded its partition.
    const loaded = [...createTopic("last"), ...coordinated("last", "last", 1)];
    const read = async () => {
      const answers = await runCase(odradek, { title: "inventory", steps: [...loaded, ...inventory] }, []);
      await odradek.stop();
      return answers;
    };
    expect(await odradek.stop()).toBe(0);
    odradek = await odradek.restart();
    const ours = await read();
    odradek = await odradek.succeededBy("apache");
    const theirs = await read();
    expect(linesOf(odradek, /\] (ERROR|FATAL) /).filter((line) => !races.some((race) => race.test(line)))).toEqual([]);
    expect(differencesOf(theirs, ours).map((line) => line.slice(0, 400))).toEqual([]);
    expect(ours.filter(({ leaves }) => leaves.get("rows.length") === "0").map(({ api }) => api)).toEqual([]);
  });
});
