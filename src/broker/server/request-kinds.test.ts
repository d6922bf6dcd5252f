import { expect, test } from "bun:test";
import { schedulerOf } from "../../../base/scheduler.ts";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { tlsHandshake } from "./request-kinds.ts";

test("waiting TLS handshakes start no faster than Bun reads them", async () => {
  const [READS_OF_TURN, READS_OF_HANDSHAKE] = [5, 2];
  const clock = new FakeClock();
  clock.holdsTurns = true;
  let started = 0;
  for (let n = 0; n < 100; n++) schedulerOf(clock).run(tlsHandshake, () => started++);
  while (started < 100) {
    const before = started;
    await clock.nextTurn();
    expect(started).toBeGreaterThan(before);
    expect((started - before) * READS_OF_HANDSHAKE).toBeLessThanOrEqual(READS_OF_TURN);
  }
});
