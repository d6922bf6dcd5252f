/** What a share session sends, and which records it takes from a response. */
import { expect, test } from "bun:test";
import { code } from "../../../protocol/errors.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { acknowledgeTypes } from "../../../protocol/share-acknowledge-types.ts";
import { fakeClient, metadataOf, propertiesOf } from "../testing/fake-client.ts";
import { fetchSettings } from "./settings.ts";
import { ShareConsumer } from "./share-consumer.ts";
import { ShareSession } from "./share-session.ts";

const { accept, gap, release } = acknowledgeTypes;
const [first, second] = [0, 1].map((partition) => ({ topic: "t", topicId: "id", partition }));
const recordsAt = (...offsets: number[]) =>
  Buffer.concat(offsets.map((baseOffset) => buildBatch([{ timestamp: 1, key: null, value: null }], { baseOffset })));
const acquired = (firstOffset: number, lastOffset: number, deliveryCount = 1) => ({
  firstOffset,
  lastOffset,
  deliveryCount,
});
const responseWith = (data = {}, topicId = "id") => {
  const empty = { partitionIndex: 0, errorCode: 0, acknowledgeErrorCode: 0, records: recordsAt(), acquiredRecords: [] };
  return { errorCode: 0, responses: [{ topicId, partitions: [{ ...empty, ...data }] }] };
};
const acknowledgementsIn = ({ topics }) =>
  topics
    .flatMap(({ partitions }) => partitions.flatMap((each) => each.acknowledgementBatches))
    .map(({ firstOffset, lastOffset, acknowledgeTypes: [type] }) => [firstOffset, lastOffset, type]);

/** The broker gives the `responses` in turn, and then empty ones. */
function open(responses = [], properties = {}) {
  const [requests, failures] = [[], []];
  const respond = (request) => requests.push(request) && (responses.shift() ?? responseWith());
  const { client } = fakeClient({ ShareFetch: respond, ShareAcknowledge: respond }, propertiesOf(properties));
  const settings = fetchSettings(client.properties);
  const onAcknowledgeFailure = ({ error }) => failures.push(error);
  const session = new ShareSession({ client, settings, nodeId: 1, groupId: "g", memberId: "m", onAcknowledgeFailure });
  return { session, requests, failures };
}

test("only acquired records are returned, and acquired offsets without a record are acknowledged as gaps", async () => {
  const data = { records: recordsAt(0, 1, 3, 4, 6, 7, 8, 11), acquiredRecords: [acquired(1, 5, 2), acquired(7, 8)] };
  const { session, requests } = open([responseWith(data)]);
  const { records } = await session.fetch([first]);
  expect(records.map((each) => `${each.offset}x${each.deliveryCount}`)).toEqual(["1x2", "3x2", "4x2", "7x1", "8x1"]);
  for (const { offset } of records) session.acknowledge(first, offset, offset, offset === 8 ? release : accept);
  await session.fetch([first]);
  expect(acknowledgementsIn(requests[1])).toEqual([
    [1, 1, accept],
    [2, 2, gap],
    [3, 4, accept],
    [5, 5, gap],
    [7, 7, accept],
    [8, 8, release],
  ]);
  await session.close();
  expect(requests.map((each) => each.shareSessionEpoch)).toEqual([0, 1, -1]);
  expect(requests[2].topics).toEqual([]);
});

test("a revoked partition is forgotten only after its acknowledgements are sent", async () => {
  const { session, requests } = open();
  await session.fetch([first, second]);
  session.acknowledge(first, 0, 0, accept);
  await session.fetch([]);
  expect(session.isEmpty).toBe(false);
  await session.fetch([]);
  const forgotten = requests.map((each) => each.forgottenTopicsData.flatMap(({ partitions }) => partitions));
  expect([forgotten, acknowledgementsIn(requests[1]), session.isEmpty]).toEqual([
    [[], [1], [0]],
    [[0, 0, accept]],
    true,
  ]);
});

test("a rejected fetch loses its acknowledgements, and the next one opens a new session", async () => {
  const rejection = { errorCode: code("SHARE_SESSION_NOT_FOUND") };
  const { session, requests, failures } = open([responseWith(), rejection, rejection]);
  await session.fetch([first]);
  session.acknowledge(first, 0, 0, accept);
  for (const _ of [1, 2]) await expect(session.fetch([first])).rejects.toThrow();
  await session.close();
  expect([failures, session.isEmpty]).toEqual([["SHARE_SESSION_NOT_FOUND"], true]);
  expect(requests.map((each) => each.shareSessionEpoch)).toEqual([0, 1, 0]);
});

test("the errors of a partition, of its acknowledgements and of the last ones are reported", async () => {
  const errors = { errorCode: code("NOT_LEADER_OR_FOLLOWER"), acknowledgeErrorCode: code("INVALID_RECORD_STATE") };
  const { session, requests, failures } = open([responseWith(errors), responseWith(errors)], {
    "share.acquire.mode": "record_limit",
  });
  expect([...(await session.fetch([first])).failures]).toMatchObject([["t-0", { error: "NOT_LEADER_OR_FOLLOWER" }]]);
  session.acknowledge(first, 0, 0, accept);
  await session.close();
  expect([failures, requests[0].shareAcquireMode]).toEqual([["INVALID_RECORD_STATE", "NOT_LEADER_OR_FOLLOWER"], 1]);
});

test.each([0, code("INVALID_RECORD_STATE")])(
  "a consumer fetches only while it has no records, and at close it acknowledges (error %d) and leaves",
  async (errorCode) => {
    const metadata = metadataOf("t", [1]);
    const { topicId } = metadata.topics[0];
    const [calls, assignment] = [[], { topicPartitions: [{ topicId, partitions: [0] }] }];
    const handlers = {
      Metadata: () => metadata,
      FindCoordinator: () => ({ coordinators: [{ errorCode: 0, nodeId: 1 }] }),
      ShareGroupHeartbeat: ({ memberEpoch }) => {
        if (memberEpoch < 0) calls.push("leave");
        return { errorCode: 0, memberEpoch: 1, heartbeatIntervalMs: 5_000, assignment };
      },
      ShareFetch: () =>
        calls.push("fetch") &&
        responseWith({ records: recordsAt(0, 1, 2), acquiredRecords: [acquired(0, 2)] }, topicId),
      ShareAcknowledge: (request) => calls.push(acknowledgementsIn(request)) && responseWith({ errorCode }, topicId),
    };
    const { client, clock } = fakeClient(handlers, propertiesOf({ "group.id": "g" }));
    const consumer = new ShareConsumer(client, ["t"], { warn: () => {} });
    const poll = async () => (await Promise.all([consumer.poll(100, 2), clock.run(200, 10)]))[0];
    const [some, rest] = [await poll(), await poll()];
    expect([some, rest].map((each) => each.map(({ offset }) => offset))).toEqual([[0, 1], [2]]);
    consumer.acknowledge(rest[0], "release");
    const outcome = await consumer.close().catch(({ message }) => message);
    client.close();
    expect(calls).toEqual(["fetch", [[2, 2, release]], "leave"]);
    expect(outcome).toEqual(errorCode === 0 ? undefined : expect.stringContaining("were not acknowledged"));
  },
);

test("a share consumer rejects the properties that are group configs", () => {
  const { client } = fakeClient({}, propertiesOf({ "group.id": "g", "isolation.level": "read_committed" }));
  expect(() => new ShareConsumer(client, ["t"], { warn: () => {} })).toThrow("isolation.level cannot be set");
});
