import { expect, test } from "bun:test";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { emptyImage } from "../../../broker/metadata/image.ts";
import { pendingEndingMs, signOut } from "./endings.ts";

function node() {
  const state = { hasController: false, attempts: 0, accepted: 0, warnings: [], clock: new FakeClock() };
  const send = async () => {
    state.attempts++;
    if (!state.hasController) throw new KafkaError("NOT_CONTROLLER");
    state.accepted++;
    return { responses: [{ errorCode: 0 }] };
  };
  const services = {
    clock: state.clock,
    clusterClock: state.clock,
    nodeId: 1,
    image: emptyImage,
    controller: { send },
    reachesController: () => state.hasController,
    logger: { warn: (line) => state.warnings.push(line) },
  };
  return Object.assign(state, { services, stop: new AbortController() });
}

test("a sign-out without a controller holds on its node, and reaches the controller when there is one", async () => {
  const state = node();
  const { services, clock, stop } = state;
  const startMs = clock.nowMs();
  const isComplete = signOut(services, "User:a", stop.signal);
  await clock.run(5_000, 500);
  expect([await isComplete, state.warnings.length]).toEqual([false, 1]);
  expect([pendingEndingMs(services, "User:a"), pendingEndingMs(services, "User:b")]).toEqual([startMs, -Infinity]);
  state.hasController = true;
  await clock.run(5_000, 500);
  expect([state.accepted, pendingEndingMs(services, "User:a"), clock.pendingTimers]).toEqual([1, -Infinity, 0]);
  expect(await signOut(services, "User:a", stop.signal)).toBe(true);
});

test("the attempts end when the node stops", async () => {
  const state = node();
  void signOut(state.services, "User:a", state.stop.signal);
  await state.clock.run(500, 100);
  state.stop.abort();
  await state.clock.run(5_000, 500);
  expect([state.attempts, state.clock.pendingTimers]).toEqual([1, 0]);
});
