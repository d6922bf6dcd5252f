/** An index has no checksum. No flipped bit may hide a record or make retention delete it. */
import { expect, test } from "bun:test";
import * as batch from "../../protocol/records/batch.ts";
import { append, fixture, opened } from "../testing/log-fixture.ts";

test("no flipped bit of an offset index hides a record", async () => {
  const made = fixture({ segmentBytes: 1_000, indexIntervalBytes: 1 });
  const log = await opened(made);
  for (let n = 0; log.segmentCount < 2; n++) append(log, { count: 1 + (n % 3) });
  const end = log.logEndOffset;
  await log.close();
  const path = `${made.options.path}/00000000000000000000.index`;
  const original = made.disk.contentOf(path);
  for (let bit = 0; bit < original.length * 8; bit++) {
    const flipped = original.slice();
    flipped[bit >> 3] = (flipped[bit >> 3] as number) ^ (1 << (bit & 7));
    made.disk.plant(path, flipped);
    const again = await opened(made);
    for (let offset = 0; offset < end; offset++) {
      const bytes = again.readCopy(offset, 1 << 20, end, true);
      const [first, last] = [batch.baseOffset(bytes, 0), batch.lastOffset(bytes, 0)];
      if (first > offset || last < offset) expect({ bit, offset, found: [first, last] }).toBeNull();
    }
    await again.close();
  }
  expect(original.length).toBeGreaterThan(40);
});

test("corruption never makes a log look old enough to delete", async () => {
  const made = fixture({ segmentBytes: 1_000, retentionMs: 86_400_000 });
  const log = await opened(made);
  const young = { timestamp: made.clock.nowMs() };
  for (let n = 0; log.segmentCount < 2; n++) append(log, { ...young, count: 1 + (n % 3) });
  const end = log.logEndOffset;
  await log.close();
  const names = made.disk.list(made.options.path).map(({ name }) => name);
  const last = names.filter((name) => name.endsWith(".log")).sort()[1] as string;
  const corruptedNames = ["00000000000000000000.log", "00000000000000000000.timeindex", last];
  let tried = 0;
  for (const path of corruptedNames.map((name) => `${made.options.path}/${name}`)) {
    const original = made.disk.contentOf(path);
    for (let at = 0; at < original.length; at += 4) {
      const zeros = original.slice();
      zeros.fill(0, at, at + 512);
      made.disk.plant(path, zeros);
      const again = await opened(made).catch(() => null);
      if (again === null) continue; // so much is found when it is opened
      again.updateHighWatermark(end);
      const removed = again.applyRetention(made.clock.nowMs());
      if (removed !== 0) expect({ path, at, removed }).toBeNull();
      await again.close();
      tried++;
    }
    made.disk.plant(path, original);
  }
  expect(tried).toBeGreaterThan(200);
});
