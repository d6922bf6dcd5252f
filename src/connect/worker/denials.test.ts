import { expect, test } from "bun:test";
import { KafkaError } from "../../../protocol/errors.ts";
import { afterDenial } from "./denials.ts";

const kafka = new Error("Cannot write", { cause: new KafkaError("TOPIC_AUTHORIZATION_FAILED") });

function delaysOf(run) {
  const delays = [];
  for (let [denials, nowMs] = [null, 0]; delays.length < 5; nowMs += denials.delayMs) {
    denials = afterDenial({ hasDelivered: false, runMs: 1, timeoutMs: -1, delayMaxMs: 60_000, ...run }, denials, nowMs);
    if (denials === null) break;
    delays.push(denials.delayMs / 1_000);
  }
  return delays;
}

test.each([
  ["a login", { cause: { code: "28P01" }, hasDelivered: true }, [5, 10, 20, 40, 60]],
  ["an ACL", { cause: kafka }, [5, 10, 20, 40, 60]],
  ["an ACL of one topic of several", { cause: kafka, hasDelivered: true }, [5]],
  ["an ACL after each long run", { cause: kafka, hasDelivered: true, runMs: 1e6 }, [5, 5, 5, 5, 5]],
  ["a written timeout", { cause: { errno: 1045 }, timeoutMs: 20_000 }, [5, 10]],
  ["a timeout of 0", { cause: { status: 403 }, timeoutMs: 0 }, []],
  ["another failure", { cause: new Error("bad", { cause: { code: "22P02" } }) }, []],
])("the delays after %s", (_name, run, expected) => {
  expect(delaysOf(run)).toEqual(expected);
});
