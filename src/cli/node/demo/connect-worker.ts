/**
 * The demo's Connect worker, whose connector appends a sample topic to a file. It is a child process, because the
 * broker's bundle does not have Connect.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { Address, Logger } from "../../../../base/ports.ts";
import { formatAddress } from "../../../client/errors.ts";
import { formatProperties } from "../../../common/files/properties.ts";
import { spawnSelf } from "../../../common/runtime/bun-child.ts";

export interface WorkerPlace {
  /** Of its REST API. */
  readonly url: string;
  /** For its settings and offsets, and for the files of connectors. */
  readonly directory: string;
}

export function startConnectWorker(
  { url, directory }: WorkerPlace,
  broker: Address,
  logger: Logger,
): { stop(): Promise<void> } {
  const files = join(directory, "files");
  const converter = "org.apache.kafka.connect.storage.StringConverter";
  const worker = {
    "bootstrap.servers": formatAddress(broker),
    listeners: url,
    "key.converter": converter,
    "value.converter": converter,
    "offset.storage.file.filename": join(directory, "offsets"),
    "offset.flush.interval.ms": "2000",
    // Without it, the connector could not be edited in the console.
    "odradek.connect.allowed.paths": files,
  };
  const connector = {
    name: "payments-archive",
    "connector.class": "FileStreamSink",
    topics: "payments",
    file: join(files, "payments.jsonl"),
  };
  const [workerFile, connectorFile] = [join(directory, "worker.properties"), join(directory, "connector.json")];
  mkdirSync(files, { recursive: true });
  writeFileSync(workerFile, formatProperties(Object.entries(worker)));
  writeFileSync(connectorFile, JSON.stringify(connector));
  const args = ["connect-standalone", workerFile, connectorFile, "--log-level", "error"];
  // An installed package runs the broker from dist/start.js, and the other commands from dist/main.js.
  const program = basename(Bun.main) === "start.js" ? join(dirname(Bun.main), "main.js") : Bun.main;
  const child = spawnSelf(args, program, (line) => logger.warn(`The demo's Connect worker: ${line}`));
  return {
    async stop(): Promise<void> {
      child.stop();
      await child.ended;
    },
  };
}
