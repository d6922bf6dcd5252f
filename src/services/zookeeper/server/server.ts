/** Starts a ZooKeeper server (docs/internals/zookeeper.md). */
import type { Cancel } from "../../../../base/ports.ts";
import { ZooKeeperError } from "../protocol/errors.ts";
import type { Request, Requester, Response } from "../protocol/messages.ts";
import { ReplicatedLog } from "../quorum/replicated-log.ts";
import type { Applied } from "../tree/state.ts";
import { Clients } from "./clients.ts";
import {
  defaultZooKeeperSettings,
  type ZooKeeperOptions,
  type ZooKeeperServer,
  type ZooKeeperSettings,
} from "./options.ts";
import type { Replica } from "./replica.ts";
import { routeOf } from "./routing.ts";
import { View } from "./view.ts";

/** A request must fit into a Raft batch of 8 MiB, together with the proposals before it. */
const FRAME_BYTES_LIMIT = 4 << 20;

/** @throws if a setting is invalid, the log cannot be opened, or a port cannot be bound (ListenError) */
export async function startZooKeeperServer(options: ZooKeeperOptions): Promise<ZooKeeperServer> {
  const settings = resolveSettings(options.settings);
  const log = await ReplicatedLog.open<Applied>(options, settings.snapCount);
  const clients = new Clients(options, settings, log);
  const { replica } = clients;
  const listener = await options.ports.net
    .listen(options.clientAddress, (link) => clients.accept(link))
    .catch(async (error) => {
      await log.close();
      throw error;
    });
  clients.port = listener.port;
  log.start(replica);
  clients.start();
  let unsubscribe: Cancel | undefined;
  let closing: Promise<void> | null = null;
  return {
    port: listener.port,
    get mode() {
      return clients.mode;
    },
    serve(mount) {
      replica.view.mount = mount ?? null;
      unsubscribe = mount?.subscribe(() => replica.watches.mountChanged());
      clients.acceptsSessions = true;
    },
    read(path) {
      const { tree } = replica.state;
      const node = tree.get(path);
      return node === undefined ? null : { data: node.data, stat: node, children: tree.childrenOf(path) };
    },
    write: ((op, fields) =>
      closing === null
        ? writeLocally(replica, { op, ...(fields as object) } as Request)
        : Promise.reject(new ZooKeeperError("CONNECTIONLOSS"))) as Requester,
    close() {
      if (closing !== null) return closing;
      listener.close();
      unsubscribe?.();
      clients.stop();
      closing = log.close();
      return closing;
    },
  };
}

function writeLocally(replica: Replica, request: Request): Promise<Response> {
  return new Promise((resolve, reject) => {
    // Without the mount, and only what the state machine can apply.
    if (routeOf(request, new View(replica.state), false) !== "log") throw new ZooKeeperError("UNIMPLEMENTED");
    replica.propose(
      { kind: "request", sessionId: 0, generation: 0, identities: [], request },
      {
        applied: ({ outcome }) =>
          typeof outcome === "string" ? reject(new ZooKeeperError(outcome)) : resolve(outcome),
        lost: () => reject(new ZooKeeperError("CONNECTIONLOSS")),
      },
    );
  });
}

function resolveSettings(given: Partial<ZooKeeperSettings> = {}): ZooKeeperSettings {
  const settings = { ...defaultZooKeeperSettings, ...given };
  const { tickTimeMs, maxFrameBytes } = settings;
  const minSessionTimeoutMs = settings.minSessionTimeoutMs === -1 ? 2 * tickTimeMs : settings.minSessionTimeoutMs;
  const maxSessionTimeoutMs = settings.maxSessionTimeoutMs === -1 ? 20 * tickTimeMs : settings.maxSessionTimeoutMs;
  if (!(minSessionTimeoutMs > 0 && minSessionTimeoutMs <= maxSessionTimeoutMs && maxSessionTimeoutMs < 2 ** 31)) {
    throw new Error(
      `minSessionTimeout (${minSessionTimeoutMs}) must be positive and at most maxSessionTimeout (${maxSessionTimeoutMs}), which must be below 2^31.`,
    );
  }
  if (maxFrameBytes > FRAME_BYTES_LIMIT) throw new Error(`jute.maxbuffer must be at most ${FRAME_BYTES_LIMIT}.`);
  return { ...settings, minSessionTimeoutMs, maxSessionTimeoutMs };
}
