import { expect, test } from "bun:test";
import { askHttp } from "../../../common/runtime/net/http-request.ts";
import { deliver } from "./delivery.ts";

test.each([[{ text: "a" }], [undefined]])("any success counts, and no redirect is followed (%j)", async (json) => {
  const seen = [];
  await using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch({ url, headers }) {
      seen.push(headers.get("authorization"));
      return new Response("a body", { status: Number(url.slice(-3)), headers: { location: "/200" } });
    },
  });
  const send = (status) => deliver({ ask: askHttp }, `http://me:p%40ss@127.0.0.1:${server.port}/${status}`, json);
  expect([await send(200), await send(202)]).toEqual([null, null]);
  expect((await send(307)).reason).toEndWith("307, and redirects are not followed");
  const areRejections = await Promise.all([400, 413, 429, 503].map(async (status) => (await send(status)).isRejection));
  expect(areRejections).toEqual([true, true, false, false]);
  expect(seen).toEqual(Array(7).fill(`Basic ${btoa("me:p@ss")}`));
});

test("a failure does not quote the URL", async () => {
  const ask = ({ url }) => Promise.reject(new Error(`Cannot fetch ${url}`));
  for (const url of ["http://127.0.0.1/hush", "hush"])
    expect((await deliver({ ask }, url)).reason).not.toContain("hush");
});
