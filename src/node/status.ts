/** Serves the verdict, this node's report and notifications. Only their APIs are loaded until the first use. */

import { CLUSTER_NAME } from "../../protocol/acls.ts";
import { configResourceTypes } from "../../protocol/config-resources.ts";
import { AlterStatus, ReportBackup } from "../../protocol/own/messages/alter-status.ts";
import { DescribeStatus, type DescribeStatusResponse } from "../../protocol/own/messages/describe-status.ts";
import type { Reply } from "../../protocol/own/messages/json-reply.ts";
import { type AnyApi, ownApi } from "../broker/apis/handler/api.ts";
import type { ClusterStatus } from "../broker/apis/handler/cluster-status.ts";
import { allows, onCluster } from "../broker/apis/security/access.ts";
import { STATUS_STATE_PREFIX } from "../broker/config/rows/own.ts";
import type { StaticConfig } from "../broker/config/static-config.ts";
import { configOf } from "../broker/metadata/image.ts";
import { DescribeNode, type DescribeNodeResponse } from "../services/status/node/describe-node.ts";
import { MetadataHistory } from "../services/status/node/metadata-history.ts";
import type { StatusNode } from "../services/status/node/status-node.ts";
import { StatusPeer } from "../services/status/node/status-peer.ts";
import { stateChange } from "../services/status/node/stored-state.ts";
import type { Foundation } from "./foundation.ts";
import type { Node } from "./node.ts";
import { describeMaskedTopic } from "./own-apis.ts";

const WAIT_MS_MAX = 60_000;

/** Synchronous, so that a simulated run does not depend on the time that loading takes. */
const load = (): typeof import("../services/status/node/status-node.ts") =>
  require("../services/status/node/status-node.ts");
const loadClient = (): typeof import("../broker/internode/node-client.ts") =>
  require("../broker/internode/node-client.ts");

const URL_SETTINGS = ["odradek.notifications.webhook.url", "odradek.notifications.ping.url"] as const;

export interface StartupChecks {
  /** Missing for a node without a file. */
  readonly rereadSettings: (() => StaticConfig) | undefined;
  rejectTieredLogs(): void;
}

/** Call `startNotifications` when the node serves. */
export function serveStatus(
  foundation: Foundation,
  whole: () => Node,
  { rereadSettings, rejectTieredLogs }: StartupChecks,
  cleanup: AsyncDisposableStack,
): { readonly apis: [number, AnyApi][]; readonly verdicts: ClusterStatus; startNotifications(): void } {
  const { ports, config, certificates, metadata } = foundation;
  const history = new MetadataHistory();
  metadata.publisher.subscribe(({ before, after }) => history.changed(before, after));
  const startedMs = ports.clock.ticksMs();
  let lastStartupError: string | null = null;
  const startupError = async (): Promise<string | null> => {
    const { services } = whole();
    // A read from a stalled disk would block the event loop.
    const isStalled = services.health.directories.some(({ state }) => state === "stalled");
    if (rereadSettings === undefined || isStalled) return lastStartupError;
    const { clusterId, image } = services;
    const { failed } = foundation.identity;
    const node = { ports, config: config.static, clusterId, failed, image, rejectTieredLogs };
    lastStartupError = await (await import("./next-startup.ts")).startupError(node, rereadSettings);
    return lastStartupError;
  };
  let status: StatusNode | null = null;
  const started = (): StatusNode => {
    if (status !== null) return status;
    const { services, peers } = whole();
    const { disk, net } = ports;
    const controller = { ...ports, net: certificates.toward(config.static.controllerListenerNames[0] ?? "", net) };
    const { nodeClient, asNode } = loadClient();
    const client = nodeClient({
      ...asNode(services, `broker-${services.nodeId}-status`),
      peers,
      ownApis: [describeMaskedTopic],
    });
    const peerPorts = { broker: foundation.peerPorts, controller };
    status = new (load().StatusNode)({ services, disk, net, peerPorts, client, history, startedMs, startupError });
    return status;
  };
  cleanup.defer(() => status?.close());
  const verdicts: ClusterStatus = {
    verdict: (request) => started().service.verdict(request),
    applications: (waitMs) => started().service.applications(waitMs),
    recent: () => started().service.recent(),
  };
  const followSettings = (): void =>
    (URL_SETTINGS.some((name) => config.get(name)) ? started() : status)?.notifier.followSettings();
  return {
    apis: [...verdictApis(started), ...commandApis(started)].map((each) => [each.message.key, each]),
    verdicts,
    startNotifications() {
      const { services } = whole();
      followSettings();
      const [notice] = stateChange("stopped", String(services.nodeId), null);
      const stored = configOf(services.image(), configResourceTypes.broker, "");
      if (stored.has(STATUS_STATE_PREFIX + notice)) started().removeStopNotice();
      cleanup.defer(() => status?.notifier.stop());
      cleanup.defer(config.onChange([...URL_SETTINGS, "odradek.notifications.delay.ms"], followSettings));
    },
  };
}

export function commandApis(status: () => StatusNode): AnyApi[] {
  const common = {
    errorResponse: (_: unknown, errorCode: number, errorMessage: string | null): Reply => ({ errorCode, errorMessage }),
  } as const;
  const reply = async (result: Promise<unknown>): Promise<Reply> => ({ errorCode: 0, result: await result });
  return [
    ownApi({
      ...common,
      message: StatusPeer,
      access: [onCluster("CLUSTER_ACTION")],
      handle: (_, query) => reply(status().respond(query)),
    }),
    ownApi({
      ...common,
      message: AlterStatus,
      access: [onCluster("ALTER_CONFIGS")],
      handle: (_, command) => reply(status().run(command)),
    }),
    ownApi({
      ...common,
      message: ReportBackup,
      access: [onCluster("DESCRIBE_CONFIGS")], // a backup's user has no right to write
      handle: (_, report, { principal }) => reply(status().recordBackup(report, principal)),
    }),
  ];
}

function verdictApis(status: () => StatusNode): AnyApi[] {
  const bounded = (waitMs: number): number => Math.max(0, Math.min(waitMs, WAIT_MS_MAX));
  const describeNode = ownApi({
    message: DescribeNode,
    access: [onCluster("CLUSTER_ACTION")],
    errorResponse: (_, errorCode): DescribeNodeResponse => ({ errorCode }),
    async handle({ nodeId }, { wantsReport, isFresh, waitMs }): Promise<DescribeNodeResponse> {
      const report = wantsReport ? await status().reporter.report({ isFresh, waitMs: bounded(waitMs) }) : undefined;
      return { errorCode: 0, nodeId, report };
    },
  });
  const describeStatus = ownApi({
    message: DescribeStatus,
    access: [onCluster("DESCRIBE")],
    errorResponse: (_, errorCode): DescribeStatusResponse => ({ errorCode }),
    async handle(services, request, context): Promise<DescribeStatusResponse> {
      const verdict = await status().service.verdict({
        ...request,
        waitMs: bounded(request.waitMs),
        mayDescribe: (type, name) => allows(services, context, "DESCRIBE", type, name),
        seesSettings: allows(services, context, "DESCRIBE_CONFIGS", "CLUSTER", CLUSTER_NAME),
      });
      return { errorCode: 0, verdict };
    },
  });
  return [describeNode, describeStatus];
}
