/** What broker 1 of three notices by itself behind one port. */
import { expect, test } from "bun:test";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { NAMELESS_KEPT_MS, NamelessClients } from "./nameless-clients.ts";
import { ROUTE_CHECK_MS, RouteWatch } from "./route-watch.ts";
import { Routes } from "./routes.ts";

function brokers(ids, fencedId = 0) {
  const endpointsOf = (id) =>
    new Map([
      ["OUT", { name: "OUT", host: `b${id}.example.org` }],
      ["IN", { name: "IN", host: `node-${id}` }],
    ]);
  return {
    brokers: new Map(ids.map((id) => [id, { id, epoch: 1, fenced: id === fencedId, endpoints: endpointsOf(id) }])),
  };
}

function routesOf(describe = async () => ({ host: null, port: 9095 })) {
  const routes = new Routes({ nodeId: 1, interBrokerListener: "IN", describe });
  routes.update(brokers([1, 2, 3]));
  return routes;
}

test("a port that refuses or drops connections is reported until it works, or its broker is fenced", async () => {
  const [clock, routes] = [new FakeClock(), routesOf()];
  const outcomes = { "node-2": "refused", "node-3": "dropped" };
  let open = 0;
  const connect = ({ host }, events) => {
    open++;
    queueMicrotask(() => events()[outcomes[host]]?.());
    return { destroy: () => open-- };
  };
  const watch = new RouteWatch({ clock, net: { connect } }, routes, ["OUT"]);
  const reasons = () => watch.blocked.map(({ reason }) => reason);
  watch.start();
  await Promise.all([watch.check(), clock.run(2_500, 100)]);
  expect(reasons()).toEqual(["the connection to node-2:9095 was refused"]);
  outcomes["node-2"] = "opened";
  await clock.run(ROUTE_CHECK_MS, 100);
  expect(reasons()).toEqual(["the connection to node-3:9095 timed out"]);
  routes.update(brokers([1, 2, 3], 3));
  watch.stop();
  await clock.run(ROUTE_CHECK_MS, 100);
  expect([reasons(), open]).toEqual([[], 0]);
});

test("a client without a server name is named once it needs one broker of several, and forgotten later", async () => {
  const [clock, routes, lines] = [new FakeClock(), routesOf(), []];
  const clients = new NamelessClients({ clock, logger: { warn: (line) => lines.push(line) } }, routes);
  const connection = { listener: "OUT", clientHost: "192.0.2.7", clientId: "a\nb", software: "kafka-python 2.2" };
  for (const api of ["ApiVersions", "Metadata", "FindCoordinator"]) clients.onRequest(api, connection);
  expect(clients.recent).toEqual([]);
  for (const api of ["Produce", "Fetch"]) clients.onRequest(api, connection);
  expect(clients.recent).toEqual([{ listener: "OUT", client: '"a\\nb" (kafka-python 2.2) at 192.0.2.7' }]);
  expect(lines).toEqual([expect.stringContaining("ssl_check_hostname=True")]);
  for (let n = 0; n < 100; n++) clients.onRequest("Produce", { ...connection, clientId: `${n}` });
  expect(clients.recent).toHaveLength(20);
  await clock.run(NAMELESS_KEPT_MS, NAMELESS_KEPT_MS);
  routes.update(brokers([1]));
  clients.onRequest("Produce", connection);
  expect(clients.recent).toEqual([]);
});
