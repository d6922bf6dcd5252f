/** /api/v1/clients: who is connected to the brokers. */
import { eachStep, inSlices } from "../../../../base/slices.ts";
import { CLUSTER_NAME } from "../../../../protocol/acls.ts";
import { allows } from "../../../broker/apis/security/access.ts";
import type { ClientSortKey, ConnectedClient } from "../admin-types.ts";
import type { Session } from "../kafka/session.ts";
import { addClient } from "../monitor/clients.ts";
import { flag, INT32_MAX, integer } from "../requests/schemas.ts";
import { type Resource, route } from "./route.ts";
import { sortedPage, sortQuery } from "./sorting.ts";

const sortKeys: readonly ClientSortKey[] = [
  ...(["clientId", "principal", "host", "software", "connections", "idleMs"] as const),
  ...(["requestsPerSecond", "bytesInPerSecond", "bytesOutPerSecond"] as const),
];

const nameOf = ({ clientId, principal, host, software }: ConnectedClient): string =>
  `${clientId} ${principal} ${host} ${software ?? ""}`;

const NODES_CLIENT_ID = /^(broker-\d+-|__remote_log_metadata_client_|odradek-(lag-monitor|balancer|http)$)/;

/** Any client can choose such an id, so the principal must have a node's right too. */
function isNode({ services }: Session, { clientId, principal, host }: ConnectedClient): boolean {
  const caller = { principal, clientHost: host };
  return NODES_CLIENT_ID.test(clientId) && allows(services, caller, "CLUSTER_ACTION", "CLUSTER", CLUSTER_NAME, true);
}

export const clients: Resource = async (app, { history }) => {
  const list = {
    summary: "List the connected clients",
    query: {
      ...sortQuery(sortKeys),
      broker: integer(0, INT32_MAX),
      internal: { ...flag, description: "Also the nodes' own." },
    },
  };
  route(app, "GET /api/v1/clients", list, async ({ session, query }) => {
    session.require("DESCRIBE", "CLUSTER");
    const brokers = query.broker === undefined ? session.liveBrokers : [query.broker];
    const { reports, missingBrokers } = await history.activity(brokers, { of: "clients", names: [] });
    const all = new Map<string, ConnectedClient>();
    const listed = [...reports.values()].flatMap((report) => report.clients ?? []);
    await inSlices(
      session.services.clock,
      "client listing",
      eachStep(listed, (each) => {
        if (query.internal || !isNode(session, each)) addClient(all, each);
      }),
    );
    return { ...sortedPage([...all.values()], query, nameOf, (client, key) => client[key]), missingBrokers };
  });
};
