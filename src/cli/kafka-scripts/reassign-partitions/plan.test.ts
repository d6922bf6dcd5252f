import { expect, test } from "bun:test";
import { code } from "../../../../protocol/errors.ts";
import { currentAssignments } from "./plan.ts";

test.each(["INVALID_TOPIC_EXCEPTION", "TOPIC_AUTHORIZATION_FAILED"])("%s names the topic", async (error) => {
  const topics = [{ name: "my orders", errorCode: code(error), partitions: [] }];
  const client = { retry: (run) => run(), metadata: async () => ({ topics }) };
  await expect(currentAssignments(client, ["my orders"])).rejects.toThrow('Topic "my orders": ');
});
