/** docs/upgrade.md for the previous release and the binary, on three machines with real systemd. */
import { expect, test } from "bun:test";
import { isLong, longOnly } from "../../../base/testing/long.ts";
import { prepareBinaries } from "../../../tests/docs/production-cluster/programs.ts";
import { hasMachines } from "../../../tests/harness/machines.ts";
import { mayHaveOwnNetwork, runInOwnNetwork } from "../../../tests/harness/own-network.ts";
import { apacheAvailable, available, has, temporary } from "../../../tests/harness/place.ts";
import { hasPostgres } from "../../../tests/harness/postgres.ts";
import { hasCommit, RELEASE_1_0_RC_1 } from "../../../tests/harness/releases.ts";
import { LONG_TIMEOUT_MS } from "../../../tests/harness/wait.ts";

const canRun =
  isLong &&
  mayHaveOwnNetwork() &&
  apacheAvailable() &&
  hasPostgres() &&
  available("systemd-nspawn", hasMachines() && has("kcat")) &&
  hasCommit(RELEASE_1_0_RC_1);

longOnly(test.skipIf(!canRun))(
  "rc.1's binary is replaced and put back with a full budget and a sink's waiting rows, and nothing is lost",
  async () => {
    const { path, remove } = temporary("programs");
    using _ = { [Symbol.dispose]: remove };
    await prepareBinaries(path, RELEASE_1_0_RC_1);
    expect(await runInOwnNetwork(`${import.meta.dir}/binary-and-back.ts`, [path], LONG_TIMEOUT_MS)).toEqual([]);
  },
  LONG_TIMEOUT_MS,
);
