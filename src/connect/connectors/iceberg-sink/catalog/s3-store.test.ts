/** How Iceberg's S3 properties reach the bucket. */
import { afterEach, expect, test } from "bun:test";
import { isolateAws } from "../../../../common/runtime/testing/aws-environment.ts";
import { bucketMock } from "../../../../common/runtime/testing/s3-bucket-mock.ts";
import { cleanUp, cleanups, KEYS, serve } from "../../../../common/runtime/testing/s3-mock.ts";
import { openBucket } from "./s3-store.ts";

afterEach(cleanUp);

test.each([
  [{ "s3.sse.type": "s3" }, "AES256", undefined],
  [{ "s3.sse.type": "KMS", "s3.sse.key": "alias/k" }, "aws:kms", "alias/k"],
])("%j writes to a bucket that demands encryption and checksums", async (properties, needsEncryption, key) => {
  const { url, requests } = await serve([
    bucketMock({ needsEncryption, needsChecksum: true, slowDowns: 1, matchesBareEtags: true }).handler,
  ]);
  cleanups.push(isolateAws(url, KEYS));
  const store = await openBucket("bucket", { "s3.endpoint": url, ...properties });
  cleanups.push(() => store.close());
  expect(await store.create("t/a", Buffer.from("a"))).toBe(true);
  await store.replace("t/b", Buffer.from("b"));
  expect(requests.at(-1).headers["x-amz-server-side-encryption-aws-kms-key-id"]).toBe(key);
});

test("another kind of encryption is rejected", async () => {
  await expect(openBucket("bucket", { "s3.sse.type": "custom" })).rejects.toThrow(
    "s3.sse.type=custom is not supported",
  );
});
