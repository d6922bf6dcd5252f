import { expect, test } from "bun:test";
import { join } from "node:path";
import { mayHaveOwnNetwork, runInOwnNetwork } from "../../harness/own-network.ts";

test.skipIf(!mayHaveOwnNetwork()).each(["192.0.2.1", "2001:db8::1"])(
  "a machine whose only address is %s connects to names for both loopback addresses",
  async (address) => {
    const connected = await runInOwnNetwork(join(import.meta.dir, "loopback-names.ts"), [address]);
    expect(connected).toEqual({ four: true, six: true });
  },
);
