/** A cluster grows old: single cases, and then random histories. */
import { test } from "bun:test";
import { modelTest, NO_TEST_TIMEOUT, runHistory } from "../../../base/testing/model.ts";
import { PROTOCOLS, type Shape, type Step } from "./history.ts";
import { agingModel } from "./model.ts";

const model = agingModel(process.env.MODEL_TRACE ? console.log : null);
const one: Shape = { size: 1, isDynamic: false, directories: 1, hasNeighbours: false };
const week: Step = { kind: "idle", days: 8 };
const bounces = (restartsNodes: boolean): Step[] =>
  PROTOCOLS.map((protocol) => ({ kind: "bounce", protocol, isKill: false, restartsNodes }));
const transaction = (outcome): Step => ({ kind: "transaction", outcome });

test.each<[string, Shape, Step[]]>([
  ["the applications of a quiet topic stop for seconds", one, [week, ...bounces(false)]],
  ["their coordinator loads while they are stopped", one, [week, ...bounces(true)]],
  ["the other members of their groups read another topic", { ...one, hasNeighbours: true }, [week, ...bounces(true)]],
  [
    "applications with unread records stop for eight days",
    { ...one, size: 3, hasUnread: true },
    [...PROTOCOLS.map((protocol): Step => ({ kind: "toggle", protocol })), week],
  ],
  [
    "an expired producer has an open transaction",
    one,
    [transaction("commit"), { kind: "idle", days: 2 }, transaction("open")],
  ],
  [
    "an expired producer writes only a marker",
    one,
    [transaction("commit"), { kind: "idle", days: 2 }, transaction("empty")],
  ],
  [
    "such a producer then writes a record",
    one,
    [transaction("abort"), { kind: "idle", days: 2 }, transaction("empty"), transaction("commit")],
  ],
])(
  "nothing is lost or taken for corrupt when %s",
  (_, setup, steps) => runHistory(model, { setup, steps }),
  NO_TEST_TIMEOUT,
);

modelTest("age costs nothing", model, {
  seeds: 6,
  longSeeds: 80,
  mustReach: ["an old application stops", "an offset expires", "a producer returns"],
});
