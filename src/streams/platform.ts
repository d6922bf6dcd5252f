/** The ports of an instance under Node and Bun. */
import { readFileSync } from "node:fs";
import { BunClock } from "../common/runtime/bun-clock.ts";
import { BunRandom } from "../common/runtime/bun-random.ts";
import { FileDisk } from "../common/runtime/disk/file-disk.ts";
import { nodeNet } from "../common/runtime/net/node-net.ts";
import type { StreamsPorts } from "./ports.ts";
import { StateDirectory } from "./state/state-directory.ts";
import type { Logger } from "./task/failures.ts";

export function platformPorts(): StreamsPorts {
  return {
    clock: new BunClock(),
    random: new BunRandom(),
    net: nodeNet,
    disk: new FileDisk(),
    readFile: (path) => readFileSync(path),
    lockStoreFiles: ({ stateDirectory, applicationId, lmdbBytesMax }, warn) =>
      StateDirectory.lock(stateDirectory, applicationId, { lmdbBytesMax, warn }),
    deleteStoreFiles: ({ stateDirectory, applicationId }) => StateDirectory.cleanUp(stateDirectory, applicationId),
  };
}

export function stderrLogger(applicationId: string): Logger {
  const log = (level: string) => (message: string) => {
    // A message may quote a record.
    const line = message.replace(/\p{Cc}/gu, (character) => JSON.stringify(character).slice(1, -1));
    process.stderr.write(`[${new Date().toISOString()}] ${level} [${applicationId}] ${line}\n`);
  };
  return { info: log("INFO"), warn: log("WARN") };
}
