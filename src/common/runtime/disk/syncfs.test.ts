/** Where `syncfs` is trusted. compat-tests/hostile/wide-syncs.test.ts runs it on devices that fail. */
import { expect, test } from "bun:test";
import { trustsSyncfs } from "./syncfs.ts";

const [EXT4, XFS, FUSE, NFS, OVERLAY] = [0xef53, 0x58465342, 0x65735546, 0x6969, 0x794c7630];

test.each([
  ["6.1.0-28-amd64\n", EXT4, true],
  ["5.17.0", EXT4, true],
  ["5.15.0-130-generic", EXT4, false],
  ["5.8.0", EXT4, false],
  ["4.19.0", EXT4, false],
  ["", EXT4, false],
  ...[XFS, FUSE, NFS, OVERLAY].map((type) => ["6.8.0", type, false]),
])("Linux %j with file system type %d: %p", (release, type, isTrusted) => {
  expect(trustsSyncfs(release, type)).toBe(isTrusted);
});
