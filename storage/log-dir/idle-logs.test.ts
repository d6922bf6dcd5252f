/** What a restart does to a log that is not written to: its operations on the disk are counted. */
import { expect, test } from "bun:test";
import { append, fixture, opened } from "../testing/log-fixture.ts";

const counted = ["list", "write", "truncate", "sync", "syncDirectory", "rename", "unlink", "forget"] as const;

async function written() {
  const made = fixture();
  const log = await opened(made);
  for (const baseSequence of [0, 1, 2]) append(log, { producerId: 7, producerEpoch: 0, baseSequence, valueBytes: 200 });
  await log.sync();
  const count = () => {
    const calls: Record<string, number> = {};
    for (const name of counted) {
      const call = made.disk[name].bind(made.disk) as (...args: unknown[]) => never;
      made.disk[name] = (...args: unknown[]) => {
        calls[name] = (calls[name] ?? 0) + 1;
        return call(...args);
      };
    }
    return calls;
  };
  return { made, log, count };
}

test("after a clean shutdown it is listed once, and neither a new leader epoch nor closing writes to it", async () => {
  const { made, log, count } = await written();
  await log.close();
  const calls = count();
  const again = await opened(made, { recoveryPoint: 3 });
  again.epochs.begin(1, 3);
  await again.close();
  expect(calls).toEqual({ list: 1 });
});

test("after a crash it is listed once and not written, and knows its producers", async () => {
  const { made, count } = await written();
  const calls = count();
  const again = await opened(made, { cleanShutdown: false, recoveryPoint: 2, highWatermark: 3 });
  await again.sync();
  expect(calls).toEqual({ list: 1 });
  expect([again.durableOffset, again.producers.entry(7)?.lastSequence]).toEqual([3, 2]);
  await again.close();
  made.disk.crash("none");
  expect((await opened(made, { recoveryPoint: 3 })).producers.entry(7)?.lastSequence).toBe(2);
});

test.each([true, false])("loading does not stat the files that it has listed (clean: %p)", async (cleanShutdown) => {
  const { made, log } = await written();
  log.assignTopicId("S7lkWmYJQbS8F3X3Ho0dCw");
  await (cleanShutdown ? log.close() : log.sync());
  const { disk } = made;
  const [info, readInto] = [disk.info.bind(disk), disk.readInto.bind(disk)];
  const lookedUp = [];
  let shortReads = 0;
  disk.info = (path) => {
    lookedUp.push(path.split(/[./]/).at(-1));
    return info(path);
  };
  disk.readInto = (file, position, into) => {
    const count = readInto(file, position, into);
    if (count < into.length && disk.sizeBytes(file) === log.sizeBytes) shortReads++;
    return count;
  };
  await opened(made, { cleanShutdown, recoveryPoint: cleanShutdown ? 3 : 2, highWatermark: 3 });
  expect(lookedUp).toEqual([log.name, "log", "index", "timeindex"]); // for their sizes
  expect(shortReads).toBe(0); // each would take a second system call
});

test("a shutdown after a crash does not write the epoch of a log that got no record", async () => {
  const { made, count } = await written();
  const again = await opened(made, { cleanShutdown: false, recoveryPoint: 2, highWatermark: 3 });
  again.epochs.begin(1, 3);
  const calls = count();
  await again.close();
  expect([calls.sync, calls.syncDirectory, calls.rename]).toEqual([4, 1, undefined]);
  made.disk.crash("none");
  expect((await opened(made, { recoveryPoint: 3 })).epochs.entries()).toEqual([{ epoch: 0, startOffset: 0 }]);
});

test("a crash after a clean start keeps the producer snapshot, until a truncation", async () => {
  const { made, log, count } = await written();
  await log.close();
  const calls = count();
  const again = await opened(made, { cleanShutdown: false, recoveryPoint: 2, highWatermark: 3 });
  expect(calls).toEqual({ list: 1 });
  const snapshot = `${made.options.path}/00000000000000000003.snapshot`;
  expect(made.disk.info(snapshot)).not.toBeNull();
  await again.truncateTo(2);
  expect(made.disk.info(snapshot)).toBeNull();
});

test("a producer snapshot that a power loss has torn is deleted", async () => {
  const { made, log } = await written();
  await log.close();
  const snapshot = `${made.options.path}/00000000000000000003.snapshot`;
  made.disk.truncate(made.disk.open(snapshot), 0);
  const again = await opened(made, { cleanShutdown: false, recoveryPoint: 2, highWatermark: 3 });
  expect([made.disk.info(snapshot), again.producers.entry(7)?.lastSequence]).toEqual([null, 2]);
});

test("a log with a record above its checkpoints is read from the disk and fsynced", async () => {
  const { made, count } = await written();
  const calls = count();
  await opened(made, { cleanShutdown: false, recoveryPoint: 1, highWatermark: 2 });
  expect(Object.keys(calls)).toEqual(expect.arrayContaining(["forget", "sync"]));
});

test("an epoch that was not written is fsynced with its first record", async () => {
  const { made, log } = await written();
  log.epochs.begin(4, 3);
  expect(log.epochs.isSaved).toBe(true);
  append(log, { epoch: 4 });
  await log.sync();
  made.disk.crash("none");
  const again = await opened(made, { cleanShutdown: false, recoveryPoint: 4, highWatermark: 4 });
  expect(again.epochs.latest).toEqual({ epoch: 4, startOffset: 3 });
});

test("an epoch that startup dropped leaves the file when an earlier epoch gets more records", async () => {
  const { made, log } = await written();
  log.epochs.begin(4, 3);
  await log.close();
  const follower = await opened(made, { recoveryPoint: 3 });
  append(follower, { epoch: 0 });
  await follower.close();
  expect((await opened(made, { recoveryPoint: 4 })).epochs.entries()).toEqual([{ epoch: 0, startOffset: 0 }]);
});
