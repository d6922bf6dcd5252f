/** Serves the verdict on the cluster, and this node's report. Only their APIs are loaded until the first request. */
import type { CleanupStack } from "../../base/cleanup-stack.ts";
import { CLUSTER_NAME } from "../../protocol/acls.ts";
import { type AnyApi, api } from "../broker/apis/handler/api.ts";
import type { Services } from "../broker/apis/handler/services.ts";
import { allows, onCluster } from "../broker/apis/security/access.ts";
import type { StaticConfig } from "../broker/config/static-config.ts";
import { DescribeStatus, type DescribeStatusResponse } from "../client/network/describe-status.ts";
import { DescribeNode, type DescribeNodeResponse } from "../services/status/node/describe-node.ts";
import { MetadataHistory } from "../services/status/node/metadata-history.ts";
import type { StatusService } from "../services/status/node/status-service.ts";
import type { Foundation } from "./foundation.ts";

const WAIT_MS_MAX = 60_000;

/** Synchronous, so that a simulated run does not depend on the time that loading takes. */
const load = (): typeof import("../services/status/node/status-service.ts") =>
  require("../services/status/node/status-service.ts");

/** Sets `services.status`, and returns the APIs by key. `rereadSettings` is missing for a node without a file. */
export function serveStatus(
  foundation: Foundation,
  services: Services,
  rereadSettings: (() => StaticConfig) | undefined,
  cleanup: CleanupStack,
): [number, AnyApi][] {
  const { ports, peerPorts, config, certificates, metadata } = foundation;
  const history = new MetadataHistory();
  metadata.publisher.subscribe(({ before, after }) => history.changed(before, after));
  const startedMs = ports.clock.ticksMs();
  const startupError = async (): Promise<string | null> =>
    rereadSettings === undefined ? null : (await import("./next-startup.ts")).startupError(foundation, rereadSettings);
  let service: StatusService | null = null;
  const started = (): StatusService => {
    const net = certificates.toward(config.static.controllerListenerNames[0] ?? "", ports.net);
    const parts = { services, disk: ports.disk, history, startedMs, startupError };
    service ??= new (load().StatusService)(parts, { broker: peerPorts, controller: { ...ports, net } });
    return service;
  };
  cleanup.defer(() => service?.close());
  if (config.static.isBroker)
    services.status = { verdict: (request) => started().verdict(request), recent: () => started().recent() };
  return statusApis(started).map((each) => [each.message.key, each]);
}

function statusApis(service: () => StatusService): AnyApi[] {
  const bounded = (waitMs: number): number => Math.max(0, Math.min(waitMs, WAIT_MS_MAX));
  const describeNode = api({
    message: DescribeNode,
    versions: [0, 0],
    listeners: ["broker", "controller"],
    advertised: false,
    access: [onCluster("CLUSTER_ACTION")],
    errorResponse: (_, errorCode): DescribeNodeResponse => ({ errorCode }),
    async handle({ nodeId }, { wantsReport, isFresh, waitMs }): Promise<DescribeNodeResponse> {
      const report = wantsReport ? await service().reporter.report({ isFresh, waitMs: bounded(waitMs) }) : undefined;
      return { errorCode: 0, nodeId, report };
    },
  });
  const describeStatus = api({
    message: DescribeStatus,
    versions: [0, 0],
    listeners: ["broker"],
    advertised: false,
    access: [onCluster("DESCRIBE")],
    errorResponse: (_, errorCode): DescribeStatusResponse => ({ errorCode }),
    async handle(services, request, context): Promise<DescribeStatusResponse> {
      const verdict = await service().verdict({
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
