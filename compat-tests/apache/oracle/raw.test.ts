/**
 * The same raw requests to Apache Kafka and to Odradek, answers equal field by field apart from the masks, each
 * of which has a reason. Every case is also compared with a mutated answer, which must be noticed. Known differences
 * stand in `raw.known.json` with their reason; that list may only shrink. Apache's responses are recorded.
 */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { ApiVersions, type ApiVersionsResponse } from "../../../protocol/generated/api-versions.ts";
import { type Broker, startApache } from "../../../tests/harness/brokers.ts";
import { RELEASE } from "../../../tests/harness/java.ts";
import { ERRORS_OF } from "../../../tests/harness/node-checks.ts";
import { apacheAvailable } from "../../../tests/harness/place.ts";
import { type AnyMessage, Wire } from "../../../tests/harness/wire.ts";
import { startOdradek } from "./first-producer-id.ts";
import { timelessSettings as settings } from "./fixed-time.ts";
import { masks, sorts } from "./masks.ts";
import { loadDefinitions } from "./raw/fill.ts";
import { differencesOf, noticesMutation } from "./raw/judge.ts";
import { allHaveLearned, allHavePublished } from "./raw/learned.ts";
import { condensed } from "./raw/recorded.ts";
import { type Answered, runCase } from "./raw/run.ts";
import known from "./raw.known.json";
import { RecordedResponses } from "./recorded-responses.ts";

const { cases } = await import("./cases/all.ts"); // after fixed-time.ts

const have = apacheAvailable() && loadDefinitions();
const reasons = new Map(Object.entries(known as Record<string, string>));

/**
 * In this step a static member rejoins under its own id. Apache rejects that, and we accept it (member-epochs.test.ts).
 * Odradek gets the rejected join before it once more instead, so that all later steps are compared in the same state.
 */
const OWN_REJOIN = { title: "A static member of a streams group keeps its tasks over a restart", step: 9 };

/** Where `by_duration` finds no record, Apache returns an error. We store the end of the log as the start offset. */
const STORED_START = {
  title: "Share groups that begin at the end, and some time ago",
  otherwise: ["24 ShareFetch v2 | ShareFetch responses[0].partitions[0].errorCode: Apache 78, Odradek 0"],
};

/** A reset of a share group's offsets bumps its epoch. Apache does that only after 4.4 (KAFKA-20910). */
const RESET_EPOCH = {
  title: "Where a share group is on its partitions",
  otherwise: [
    "13 ShareGroupDescribe v1 | ShareGroupDescribe groups[0].assignmentEpoch: Apache 1, Odradek 2",
    "13 ShareGroupDescribe v1 | ShareGroupDescribe groups[0].groupEpoch: Apache 1, Odradek 2",
    "17 ShareGroupHeartbeat v1 | ShareGroupHeartbeat memberEpoch: Apache 2, Odradek 3",
  ],
};

const recording = new RecordedResponses("raw");

/** The keys of the APIs that a listener serves, in the shape of a case's responses. */
async function apiKeysAt(address: string): Promise<Answered[]> {
  const wire = await Wire.open(address);
  const answer = await wire.exchange(ApiVersions as AnyMessage, 0, {});
  wire.close();
  if (!("response" in answer)) throw new Error("ApiVersions was not answered");
  const keys = (answer.response as ApiVersionsResponse).apiKeys.map(({ apiKey }) => apiKey).sort();
  return [{ api: "keys", step: "keys", leaves: new Map([["keys", keys.join()]]), quiet: false }];
}

describe.skipIf(!have)("raw requests", () => {
  let apache: Broker | undefined;
  let odradek: Broker;
  beforeAll(async () => {
    const live = recording.isLive ? startApache({ settings }) : undefined;
    [apache, odradek] = await Promise.all([live, startOdradek({ features: RELEASE, settings })]);
    odradek.expectErrors(ERRORS_OF.malformedTopology);
    console.log(`${cases.length} cases, ${masks.length} masks`);
  });
  afterAll(async () => {
    await apache?.dispose();
    await odradek?.dispose();
    recording.save();
  });

  const ofApache = (key: string, request: (broker: Broker) => Promise<Answered[]>) =>
    recording.of(key, () => request(apache as Broker));

  for (const one of cases) {
    test(one.title, async () => {
      const isKnown = reasons.has(one.title);
      const { otherwise } = [STORED_START, RESET_EPOCH].find(({ title }) => title === one.title) ?? one;
      const answers: Answered[] = [];
      // Our node shows what it has acknowledged: only Apache is asked again, or waited for where it is to differ.
      const hasRejoin = one.title === OWN_REJOIN.title;
      const steps = hasRejoin ? one.steps.with(OWN_REJOIN.step, one.steps[OWN_REJOIN.step - 1]) : one.steps;
      const expected = isKnown || hasRejoin || otherwise !== undefined ? undefined : answers;
      // Apache's coordinators see a new topic after its metadata cache does. Until then, they assign none of it.
      const settled = one.steps.some(({ api }) => api === "FindCoordinator") ? allHavePublished : allHaveLearned;
      const [theirs, ours] = await Promise.all([
        ofApache(one.title, (to) => runCase(to, one, sorts, [], { learned: () => settled(to, [to]), expected })),
        runCase(odradek, { ...one, steps }, sorts, [], { answers }),
      ]);
      const found = differencesOf(theirs, ours.map(condensed)).filter(
        (line) => !(hasRejoin && line.startsWith(`${OWN_REJOIN.step} `) && line.includes(" errorMessage: ")),
      );
      if (isKnown) expect(found, "no longer differs: take it from the list").not.toEqual([]);
      else expect(found.sort()).toEqual([...(otherwise ?? [])].sort());
      expect(noticesMutation(theirs), "a mutation is noticed").toBe(true);
    });
  }

  test.each(["bootstrap", "controller"] as const)("the %s listener serves the same APIs", async (side) => {
    const theirs = await ofApache(`APIs of the ${side} listener`, (broker) => apiKeysAt(broker[side]));
    expect(await apiKeysAt(odradek[side])).toEqual(theirs);
  });

  test("the list of known differences names cases that exist", () => {
    const titles = new Set(cases.map(({ title }) => title));
    expect([...reasons.keys()].filter((title) => !titles.has(title))).toEqual([]);
  });
});
