import { expect, test } from "bun:test";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { FailedLogins } from "./failed-logins.ts";

test("a repeated reason hides no other one, and a flood of reasons is limited", () => {
  const clock = new FakeClock(0);
  const lines = [];
  const logins = new FailedLogins(clock, (line) => lines.push(line));
  for (const reason of ["a", "a", "a", "b\nERROR"]) logins.log("client", reason);
  expect(lines).toEqual(["client: a.", "client: b?ERROR (2 earlier failed logins were not logged)."]);
  for (let n = 0; n < 100; n++) logins.log("client", `user ${n}`);
  expect(lines.length).toBe(20);
  clock.advance(10_000);
  logins.log("client", "a");
  expect(lines.at(-1)).toBe("client: a (82 earlier failed logins were not logged).");
});
