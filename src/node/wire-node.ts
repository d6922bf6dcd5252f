/** The startup stage that adds the services of a node's role and settings, and starts its server. */

import type { AnyApi } from "../broker/apis/handler/api.ts";
import type { Services } from "../broker/apis/handler/services.ts";
import { apis as registry } from "../broker/apis/registry.ts";
import { ingressSettings } from "../broker/config/ingress.ts";
import { ldapSettings } from "../broker/config/ldap.ts";
import type { Ingress } from "../broker/server/ingress/ingress.ts";
import { loginRules } from "../broker/server/listener-sasl.ts";
import { CLIENT_SHARE, Server } from "../broker/server/server.ts";
import { type ServerState, serverState } from "../broker/server/server-state.ts";
import type { ServerSettings } from "../broker/server/settings.ts";
import { startAudit, withAudit } from "./audit.ts";
import { followBalancer } from "./balancer.ts";
import { loggingAs } from "./components.ts";
import type { Foundation } from "./foundation.ts";
import { prepareMirroring, withMirrorApis } from "./mirroring.ts";
import { assembleNode, type Node } from "./node.ts";
import { withOwnApis } from "./own-apis.ts";
import { serverSettings } from "./settings.ts";
import { NodeSpace } from "./space.ts";
import { type StartupChecks, serveStatus } from "./status.ts";

/** How long shutdown waits for the responses in flight. */
const STOP_GRACE_MS = 5_000;

type Apis = ReadonlyMap<number, AnyApi>;

export interface WiredNode {
  readonly node: Node;
  /** Call it when the node serves. */
  startServices(): void;
}

/** Each service has one owner, which is created here. One that needs the others gets the node at its first use. */
export async function wireNode(
  foundation: Foundation,
  given: Apis,
  checks: StartupChecks,
  cleanup: AsyncDisposableStack,
): Promise<WiredNode> {
  const { config, ports } = foundation;
  const { isBroker, isController } = config.static;
  const legacy = config.get("odradek.legacy.protocol.enable") ? await import("./legacy-protocol.ts") : null;
  const metering = isBroker && config.get("odradek.telemetry.enable") ? await import("./telemetry.ts") : null;
  const ldap = ldapSettings(config.static);
  const directories = ldap && (await import("./user-directory.ts"));
  const whole = (): Node => node;
  const { core, ...components } = assembleNode(foundation, whole, cleanup);
  if (isController) followBalancer(foundation, whole, cleanup);
  const mirroring = isBroker ? prepareMirroring(foundation, whole) : null;
  const status = serveStatus(foundation, whole, checks, cleanup);
  const ownApis = withMirrorApis(withOwnApis(new Map([...given, ...status.apis])));
  const { directory, apis = ownApis } = (ldap && directories?.serveDirectory(ldap, core, ports, ownApis)) ?? {};
  const legacyApis = legacy?.serveLegacyProtocol(foundation, apis, cleanup);
  const { telemetry, apis: served = apis } = metering?.serveTelemetry(foundation, apis, cleanup) ?? {};
  const settings = serverSettings(config, ports.descriptorsMax, ports.memoryBytes);
  const freeSockets = (): number =>
    Math.floor(settings.linksMax() * CLIENT_SHARE) - state.shared.connections.size - (ingress?.socketCount ?? 0);
  const ofIngress = ingressSettings(config.static);
  const { ingress, api, routing } =
    ofIngress !== null && isBroker
      ? loadIngress().createIngress(foundation, ofIngress, components.peers, freeSockets, cleanup)
      : {};
  const state = serverState(ports.clock, loggingAs("network", ports).logger, settings);
  const space = new NodeSpace();
  const services: Services = {
    ...core,
    ...state.shared,
    apis: metering === null ? registry : [...registry, ...metering.telemetryApis],
    legacyApis,
    directory,
    telemetry,
    routing,
    space,
    mirrors: mirroring?.mirrors,
    status: isBroker ? status.verdicts : undefined,
  };
  const node: Node = { ...components, services };
  const all = api === undefined ? served : new Map([...served, [api.message.key, api]]);
  startServer(foundation, node, { apis: withAudit(all, node.peers), settings, state, ingress }, cleanup);
  return {
    node,
    startServices() {
      if (isBroker) space.start(foundation, node, cleanup);
      startAudit(services, node.peers);
      mirroring?.start(cleanup);
      status.startNotifications();
    },
  };
}

const loadIngress = (): typeof import("./ingress.ts") => require("./ingress.ts");

interface Serving {
  readonly apis: Apis;
  readonly settings: ServerSettings;
  readonly state: ServerState;
  readonly ingress: Ingress | undefined;
}

function startServer(
  foundation: Foundation,
  node: Node,
  { apis, settings, state, ingress }: Serving,
  cleanup: AsyncDisposableStack,
): void {
  const { config, ports, gate, boundPorts, directories } = foundation;
  const { services } = node;
  const { clock, work, logger } = loggingAs("network", ports);
  const { linksMax } = settings;
  const server = new Server({
    clock,
    work,
    net: gate,
    logger,
    settings: ingress === undefined ? settings : { ...settings, linksMax: () => linksMax() - ingress.socketCount },
    services,
    state,
    apis,
  });
  cleanup.defer(() => server.stop(STOP_GRACE_MS));
  // These close first, so that the requests which wait in them are answered within the server's grace period.
  cleanup.defer(() => {
    if (config.static.isBroker) directories.brokerEpoch = node.lifecycle.brokerEpoch;
    for (const each of [node.groups, node.transactions, node.shareStates]) each.close();
    node.lifecycle.stop();
  });
  const limits = ["max.connections", "max.connections.per.ip", "max.connections.per.ip.overrides"] as const;
  config.onChange(limits, () => server.limitsChanged());
  const adopt: Server["adopt"] = (spec, listener) => {
    const close = (): void => {
      listener.close();
      ingress?.stop();
    };
    const accept = server.adopt(spec, { port: listener.port, close });
    return ingress?.before(spec.name, accept) ?? accept;
  };
  boundPorts.serveWith({ adopt }, loginRules(config, services, loggingAs("security", ports), cleanup));
}
