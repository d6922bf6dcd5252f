import { expect, test } from "bun:test";
import { code } from "../../protocol/errors.ts";
import { fakeClient, metadataOf } from "./testing/fake-client.ts";
import { TopicMetadata } from "./topic-metadata.ts";

test("a denied topic does not keep the other topics from their leaders", async () => {
  const response = metadataOf("open", [1]);
  response.topics.unshift({ name: "denied", errorCode: code("TOPIC_AUTHORIZATION_FAILED"), partitions: [] });
  const metadata = new TopicMetadata(fakeClient({ Metadata: () => response }).client, false);
  await expect(metadata.refresh(["denied", "open"])).rejects.toThrow("Cannot use topic denied");
  expect(metadata.leaderOf("open", 0).leaderId).toBe(1);
});
