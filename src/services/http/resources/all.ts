/** Every route of the listener. */

import type { FastifyInstance } from "fastify";
import { registryRoutes } from "../../registry/routes/table.ts";
import { consoleAssets } from "../console-assets.ts";
import { passwordRoutes } from "../sso/password-routes.ts";
import { ssoRoutes } from "../sso/routes.ts";
import { access } from "./access.ts";
import { acls } from "./acls.ts";
import { balance } from "./balance.ts";
import { clients } from "./clients.ts";
import { cluster } from "./cluster.ts";
import { connectors } from "./connectors.ts";
import { groups } from "./groups.ts";
import { hints } from "./hints.ts";
import { mirrors } from "./mirrors.ts";
import { metrics, probes } from "./operations.ts";
import { purge } from "./purge.ts";
import { quotas } from "./quotas.ts";
import { records } from "./records.ts";
import { restProxy } from "./rest-proxy.ts";
import type { Gateway } from "./route.ts";
import { session } from "./session.ts";
import { settings } from "./settings.ts";
import { space } from "./space.ts";
import { topics } from "./topics.ts";
import { topologies } from "./topologies.ts";
import { transactions } from "./transactions.ts";
import { users } from "./users.ts";

export function registerRoutes(app: FastifyInstance, gateway: Gateway, isBroker: boolean): void {
  const ofBroker = [
    settings,
    purge,
    space,
    users,
    quotas,
    clients,
    session,
    ssoRoutes,
    passwordRoutes,
    cluster,
    topics,
    hints,
    records,
    restProxy,
    groups,
    topologies,
    acls,
    access,
    balance,
    transactions,
    mirrors,
    connectors,
    registryRoutes,
    consoleAssets,
  ];
  for (const plugin of [probes, metrics, ...(isBroker ? ofBroker : [])]) app.register(plugin, gateway);
}
