import { afterEach, expect, test } from "bun:test";
import { isolateAws } from "../../../common/runtime/testing/aws-environment.ts";
import { bucketMock } from "../../../common/runtime/testing/s3-bucket-mock.ts";
import { cleanUp, cleanups, KEYS, serve } from "../../../common/runtime/testing/s3-mock.ts";
import { S3Bucket } from "./s3-bucket.ts";

afterEach(cleanUp);

test.each([false, true])("a plan is replaced only at its version (bare ETags: %p)", async (matchesBareEtags) => {
  const { url, requests } = await serve([bucketMock({ matchesBareEtags }).handler]);
  cleanups.push(isolateAws(url, KEYS));
  const unset = { "s3.ssea.name": "", "aws.access.key.id": "", "s3.path.style.access.enabled": null };
  const config = { ...unset, "s3.bucket.name": "bucket", "store.url": url, "enable.conditional.writes": true };
  const bucket = await S3Bucket.open(config, "");
  cleanups.push(() => bucket.close());
  const versions = [null];
  for (let n = 1; n <= 5; n++) versions.push(await bucket.replace("plan", `file ${n}`, versions.at(-1)));
  expect(versions.slice(1)).not.toContain(null);
  expect(requests.length).toBe(matchesBareEtags ? 7 : 5);
  expect(await bucket.replace("plan", "of a stale task", versions[4])).toBeNull();
  expect((await bucket.read("plan")).text).toBe("file 5");
});
