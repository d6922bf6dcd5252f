import { expect, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { MemoryDisk } from "../../../../base/testing/memory-disk.ts";
import { SPARE_SPACE_FILE } from "../../../../storage/files/own-files.ts";
import { SpareSpace } from "./spare-space.ts";

test("gives its space to writes on a full disk until none is left, and grows back", async () => {
  const [disk, clock] = [new MemoryDisk(), new FakeClock()];
  disk.makeDirectory("/data");
  const spare = new SpareSpace({ disk, clock, random: new Prng(1) }, "/data");
  const spareBytes = () => disk.info(`/data/${SPARE_SPACE_FILE}`).sizeBytes;
  spare.start();
  disk.capacityBytes = spareBytes();
  expect([disk.space("/data").usableBytes, spare.disk.space("/data").usableBytes]).toEqual([0, 4 << 20]);
  const file = spare.disk.open("/data/log");
  spare.disk.write(file, 0, [new Uint8Array(1_000)]);
  expect(spareBytes()).toBe((4 << 20) - (16 << 10));
  expect(() => spare.disk.write(file, 0, [new Uint8Array(5 << 20)])).toThrow("ENOSPC");
  disk.capacityBytes = 100 << 20;
  await clock.run(60_000, 10_000);
  expect(spareBytes()).toBe(4 << 20);
  spare.stop();
});
