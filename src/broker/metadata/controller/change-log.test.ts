import { expect, test } from "bun:test";
import { atOnce } from "../../../../base/slices.ts";
import { applyRecords } from "../apply.ts";
import { bootstrapRecords } from "../bootstrap.ts";
import { emptyImage, type MetadataImage } from "../image.ts";
import { type MetadataRecord, record } from "../records/record.ts";
import { after, call, clusterImage, controllerState, topic } from "../testing/controller-fixture.ts";
import { fenceDeadBroker } from "./broker-heartbeat.ts";
import { describeChanges } from "./change-log.ts";
import { createTopics } from "./topics.ts";

const saidOf = (image: MetadataImage, records: readonly MetadataRecord[]) =>
  atOnce(describeChanges(records, image, applyRecords(image, records), 1)).map(({ level, text }) => `${level} ${text}`);

/** A topic of that many partitions with one replica each, on broker 2. */
function withTopic(partitions: number) {
  const empty = controllerState(clusterImage([{ id: 2 }, { id: 3 }]));
  const assignments = Array.from({ length: partitions }, (_, partitionIndex) => ({ partitionIndex, brokerIds: [2] }));
  const orders = { ...topic("orders"), numPartitions: -1, replicationFactor: -1, assignments };
  const request = { topics: [orders], timeoutMs: 0, validateOnly: false };
  const created = createTopics(empty, request, call());
  return { empty, created, state: after(empty, created) };
}

test("topic creation and deletion are logged", () => {
  const { empty, created, state } = withTopic(3);
  const { id } = state.image.topicsByName.get("orders") ?? { id: "" };
  expect(saidOf(empty.image, created.records)).toEqual([`info Created topic orders with 3 partition(s), id ${id}`]);
  const deletion = [record("RemoveTopicRecord", { topicId: id })];
  expect(saidOf(state.image, deletion)).toEqual([`info Deleted topic orders, id ${id}`]);
});

test("token creation and removal are logged, and a principal cannot inject a line", () => {
  const empty = clusterImage([]);
  const times = { issueTimestamp: 1, maxTimestamp: 9, expirationTimestamp: 5 };
  const token = { owner: "User:a\nb", requester: "User:a", renewers: [], tokenId: "t", ...times };
  const made = [record("DelegationTokenRecord", token)];
  expect(saidOf(empty, made)).toEqual(['info Created delegation token t for "User:a\\nb"']);
  const image = applyRecords(empty, made);
  expect(saidOf(image, [record("DelegationTokenRecord", { ...token, expirationTimestamp: 6 })])).toEqual([]);
  const removal = [record("RemoveDelegationTokenRecord", { tokenId: "t" })];
  expect(saidOf(image, removal)).toEqual(['info Removed 1 delegation token(s): t of "User:a\\nb"']);
});

test("partitions that lose their leader are counted, and the first of them named", () => {
  const { state } = withTopic(7);
  const lost = atOnce(fenceDeadBroker(state, 2, 102));
  expect(saidOf(state.image, lost.records)).toEqual([
    "info Fenced broker 2: it leads no partitions and is hidden from clients",
    "warn 7 partition(s) without a leader, because no eligible replica is online: orders-0, orders-1, orders-2, " +
      "orders-3, orders-4 and 2 more",
  ]);
});

test("partitions that go offline with the last broker are not logged", () => {
  const { state } = withTopic(1);
  const alone = after(state, atOnce(fenceDeadBroker(state, 3, 103)));
  expect(saidOf(alone.image, atOnce(fenceDeadBroker(alone, 2, 102)).records)).toEqual([
    "info Fenced broker 2: it leads no partitions and is hidden from clients",
  ]);
});

test("config changes are one line per resource, with secrets hidden", () => {
  const set = (resourceType: number, resourceName: string, name: string, value: string | null) =>
    record("ConfigRecord", { resourceType, resourceName, name, value });
  const changes = [
    set(2, "orders", "retention.ms", "60000"),
    set(2, "orders", "segment.bytes", null),
    set(4, "", "ssl.keystore.password", "tell nobody"),
    set(4, "2", "listener.name.x.ssl.key.password", "nor this"),
  ];
  expect(saidOf(clusterImage([]), changes)).toEqual([
    "info Updated configuration of topic orders: retention.ms=60000, segment.bytes deleted",
    "info Updated configuration of all brokers: ssl.keystore.password=[hidden]",
    "info Updated configuration of broker 2: listener.name.x.ssl.key.password=[hidden]",
  ]);
});

test("bootstrap records and the local broker's lifecycle are not logged", () => {
  const image = clusterImage([{ id: 1, fenced: true }]);
  const serving = { brokerEpoch: 101, fenced: -1, inControlledShutdown: 0, logDirs: [], cordonedLogDirs: null };
  const unfenced = [1, 2].map((brokerId) => record("BrokerRegistrationChangeRecord", { ...serving, brokerId }, 2));
  expect(atOnce(describeChanges(unfenced, image, image, 1))).toEqual([{ level: "info", text: "Unfenced broker 2" }]);
  expect(atOnce(describeChanges(bootstrapRecords(), emptyImage(), image, 1))).toEqual([]);
});
