import { expect, test } from "bun:test";
import { listenersOf } from "./main.ts";

test("the demo leaves a port that is in use, and listeners that the user names", async () => {
  using running = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  expect(await listenersOf([], running.port)).toEqual(["listeners=PLAINTEXT://localhost:0"]);
  expect(await listenersOf(["listeners=PLAINTEXT://:1234"], running.port)).toEqual([]);
});
