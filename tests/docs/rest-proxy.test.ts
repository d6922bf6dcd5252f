import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { startHttpCluster } from "../harness/http.ts";
import { available, has, root } from "../harness/place.ts";

test.skipIf(!available("curl", has("curl")))("the quickstart of the REST Proxy API prints what it says", async () => {
  await using cleanup = new AsyncDisposableStack();
  const cluster = cleanup.adopt(await startHttpCluster(1), (each) => each.stop());
  const manual = readFileSync(join(root, "docs/rest-proxy.md"), "utf8");
  const script = /```sh\n(.*?)```/s
    .exec(manual)[1]
    .replaceAll("localhost:8092", new URL(cluster.nodes[0].httpUrl).host);
  const shell = Bun.spawn(["sh", "-ec", script], { env: { PATH: process.env.PATH } });
  expect(await shell.stdout.text()).toBe(script.match(/(?<=^# ).*/gm).join(""));
  expect((await cluster.http[0]("GET /groups/readers")).body.offsets).toMatchObject([{ offset: 1 }]);
  expect(cluster.errors).toEqual([]);
});
