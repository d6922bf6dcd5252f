/** `odradek backup --follow`: runs backups until it is stopped, and serves their metrics. */
import { StoreError } from "../../../../base/object-store.ts";
import { type Address, ListenError, type Listener } from "../../../../base/ports.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { SocketClient } from "../../../client/client.ts";
import { ClientError } from "../../../client/errors.ts";
import { ConfigError } from "../../../common/files/config-error.ts";
import { CONTENT_TYPE, textOf } from "../../../common/http/exposition.ts";
import { processMetrics } from "../../../common/http/process-metrics.ts";
import { rejectionIn, serveHttp, sharedResources } from "../../../common/http/server.ts";
import type { Archive } from "../../../services/backup/archive/archive.ts";
import type { Manifest } from "../../../services/backup/archive/format.ts";
import { BackupError } from "../../../services/backup/errors.ts";
import { backupMetrics, type FollowStatus } from "../../../services/backup/metrics.ts";
import type { ToolContext } from "../../frame/context.ts";
import { sentenceOf } from "../../frame/failure.ts";
import { CommandFailed, ToolError } from "../../frame/tool.ts";
import { failureText } from "./common.ts";

const RUN_FAILURES = [BackupError, StoreError, KafkaError, ClientError, ConfigError, ToolError];

export interface FollowOptions {
  readonly archive: Archive;
  readonly intervalMs: number;
  readonly metricsListener: Address | null;
  /** Each run has a new client, which reads the key stores and the config providers again. */
  connect(): Promise<SocketClient>;
  /** One run. It calls `committed` before it removes old backups, which may fail by itself. */
  run(client: SocketClient, committed: (manifest: Manifest, copiedBytes: number) => void): Promise<unknown>;
}

async function serveMetrics(address: Address, status: FollowStatus, context: ToolContext): Promise<Listener> {
  const { net, clock } = context.io.ports;
  const plain = (code: number, text: string) => ({
    status: code,
    type: "text/plain; charset=utf-8",
    body: `${text}\n`,
  });
  return serveHttp((accept) => net.listen(address, accept), sharedResources(clock), {
    async respond({ method, url = "/" }) {
      if (url.split("?")[0] !== "/metrics") return plain(404, "Not found. Metrics are at /metrics.");
      if (method !== "GET" && method !== "HEAD") return plain(405, "Method not allowed. Use GET or HEAD.");
      const families = [...backupMetrics(status, clock.nowMs()), ...(await processMetrics())];
      return { status: 200, type: CONTENT_TYPE, body: textOf(families) };
    },
    respondToFailure(failure) {
      const rejection = rejectionIn(failure);
      return plain(rejection?.status ?? 500, rejection?.message ?? "Internal error.");
    },
  }).catch((cause) => {
    throw cause instanceof ListenError ? new CommandFailed(sentenceOf(cause) as string, { cause }) : cause;
  });
}

export async function follow(options: FollowOptions, context: ToolContext): Promise<number> {
  const { archive, intervalMs, metricsListener } = options;
  // Invalid settings end the command only at its start.
  let client = await options.connect();
  const { clock } = client.ports;
  // A restart must not hide that the last backup is old.
  const last = await archive.firstBackup((await archive.sequences()).reverse());
  const status: FollowStatus = { backupMs: last?.timeMs ?? clock.nowMs(), failures: 0, problems: 0, copiedBytes: 0 };
  const server = metricsListener === null ? null : await serveMetrics(metricsListener, status, context);
  let isStopped = false;
  context.io.onInterrupt(() => {
    isStopped = true;
    client.close();
    archive.store.close();
  });
  const committed = ({ timeMs, problems }: Manifest, copiedBytes: number): void => {
    status.backupMs = timeMs;
    status.problems += problems.length;
    status.copiedBytes += copiedBytes;
  };
  const runOnce = async (): Promise<void> => {
    const next = await options.connect();
    client.close();
    client = next;
    if (isStopped) client.close();
    else await options.run(client, committed);
  };
  try {
    while (!client.isClosed) {
      const nextMs = clock.ticksMs() + intervalMs;
      await runOnce().catch((cause) => {
        if (client.isClosed) return;
        const failure = client.explain(cause);
        if (!RUN_FAILURES.some((type) => failure instanceof type)) throw failure;
        status.failures++;
        context.printError(`ERROR The backup failed, and will be tried again: ${failureText(failure as Error)}`);
      });
      await context.io.flush();
      await client.sleep(Math.max(0, nextMs - clock.ticksMs()));
    }
    return 0;
  } finally {
    server?.close();
  }
}
