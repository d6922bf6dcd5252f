import { expect, test } from "bun:test";
import { processIo } from "../frame/process-io.ts";
import { runCheck } from "./readiness.ts";

async function check(line, env = {}) {
  let said = "";
  const io = { ...processIo("0", "/"), env, writeError: (text) => (said += text), flush: async () => {} };
  return [await runCheck(line.split(" "), io), said];
}

test("an HTTP check waits until the service responds with success, and sends its credentials", async () => {
  const requests = [];
  using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch(request) {
      requests.push(`${new URL(request.url).pathname} ${request.headers.get("authorization")}`);
      return new Response("", { status: requests.length < 3 ? 503 : 200 });
    },
  });
  expect(await check(`sr-ready 127.0.0.1 ${server.port} 60 --username a --password b`)).toEqual([0, ""]);
  expect(requests).toEqual(Array(3).fill("/config Basic YTpi"));
  expect(await check(`wait 127.0.0.1 ${server.port} 60`)).toEqual([0, ""]);
});

test("a check fails at its timeout, even if the server never responds", async () => {
  using server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  const expected = [1, expect.stringContaining("Not ready after 0.1 s")];
  expect(await check(`connect-ready 127.0.0.1 ${server.port} 0.1`)).toEqual(expected);
});

test.each([
  ["kafka-ready 1 60", "Give -b BROKERS or -z ZOOKEEPER."],
  ["kafka-ready -b localhost:1 1", "Expected BROKERS SECONDS."],
  ["kafka-ready -b localhost:1 one 60", "must be a number, not one"],
  ["kafka-ready -b localhost:1 1 soon", "number of seconds up to 86400, not soon"],
  ["kafka-ready -b localhost:1 -c /no/such/file 1 6000", "/no/such/file"],
  ["template a b", "Expected one of kafka-ready"],
  ["ensure MISSING", "MISSING is required."],
  ["path /no/such/file readable", "ENOENT"],
])("%s fails at once", async (line, message) => {
  expect(await check(line)).toEqual([1, expect.stringContaining(message)]);
});

test("ensure and path pass", async () => {
  expect([await check("ensure A", { A: "1" }), await check("path / readable")]).toEqual([
    [0, ""],
    [0, ""],
  ]);
});
