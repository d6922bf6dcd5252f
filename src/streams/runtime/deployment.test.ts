import { expect, test } from "bun:test";
import { fakeClient, metadataOf } from "../../client/testing/fake-client.ts";
import { StreamsBuilder, TimeWindows } from "../index.ts";
import { settingsOf } from "../settings.ts";
import { prepareDeployment } from "./deployment.ts";

const name = "app-counts-changelog";
const EXTENDED = [{ name: "retention.ms", value: "86400015" }];

test.each([
  ["-1", []],
  ["0", EXTENDED],
  ["14", EXTENDED],
  ["15", []],
  ["999999999", []],
])("a changelog's retention.ms=%s changes only if it would delete open windows", async (value, expected) => {
  const builder = new StreamsBuilder();
  builder.stream("in").groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(10, 5)).count({ store: "counts" });
  const [altered, warnings] = [[], []];
  const { client } = fakeClient({
    Metadata: () => metadataOf(name, [1]),
    ListOffsets: () => ({ topics: [{ name, partitions: [{ partitionIndex: 0, errorCode: 0, offset: 0 }] }] }),
    FindCoordinator: () => ({ errorCode: 0, coordinators: [{ key: "app", errorCode: 0, nodeId: 1 }] }),
    OffsetFetch: () => ({ errorCode: 0, topics: [], groups: [{ groupId: "app", errorCode: 0, topics: [] }] }),
    DescribeConfigs: () => ({
      results: [{ errorCode: 0, resourceName: name, configs: [{ name: "retention.ms", value }] }],
    }),
    IncrementalAlterConfigs({ resources }) {
      altered.push(...resources[0].configs);
      return { responses: [] };
    },
  });
  const settings = settingsOf({ "application.id": "app" });
  await prepareDeployment({ client, plan: builder.build().plan(), settings, warn: (line) => warnings.push(line) });
  expect({ altered, warnings }).toMatchObject({ altered: expected, warnings: [] });
});
