/** Health probes, Prometheus metrics and the OpenAPI document. */

import { KafkaError } from "../../../../protocol/errors.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import { explainFaults, faultsOf } from "../../../broker/lifecycle/health/faults.ts";
import { missingQuorum } from "../../../broker/lifecycle/health/startup.ts";
import { NO_LEADER } from "../../../broker/metadata/image.ts";
import { CONTENT_TYPE, type Sample } from "../../../common/http/exposition.ts";
import { scrape } from "../../metrics/scrape.ts";
import type { Resource } from "./route.ts";

export const probes: Resource = async (app, { services, isReady }) => {
  const config = { isPublic: true };
  // OPTIONS is the default of HAProxy's health check.
  const probe = (url: string, summary: string, handler: () => Promise<object>): void => {
    app.get(url, { config, schema: { summary } }, handler);
    app.options(url, { config, schema: { summary, hide: true } }, handler);
  };
  probe("/healthz", "The process is running", async () => ({ status: "ok" }));
  probe("/readyz", "The node serves clients", async () => {
    const isFenced = services.config.static.isBroker && services.image().brokers.get(services.nodeId)?.fenced !== false;
    // Its other faults are those of other nodes, or do not keep it from serving clients.
    const faults = { directories: faultsOf(services).directories, unreachable: [] };
    const ofDisks = explainFaults([{ broker: services.nodeId, faults }]).map(({ message }) => `${message}.`);
    // Without a quorum the node stays ready: it still serves the partitions that it leads.
    const problems = [...ofDisks, missingQuorum(services) ?? []].flat();
    const refuse = (reason: string): KafkaError =>
      new KafkaError("BROKER_NOT_AVAILABLE", [reason, ...problems].join(" "));
    if (!isReady() || isFenced) throw refuse("The node is starting, fenced or shutting down.");
    if (problems.length === 0) return { status: "ok" };
    if (ofDisks.length > 0 && hasHandedOver(services)) throw refuse("The node has stepped aside.");
    return { status: "degraded", problems };
  });
  app.get("/openapi.json", { schema: { summary: "This document" } }, async () => app.swagger());
};

/** It has left every ISR. Some node leads its partitions and stays ready, so faults never make all nodes unready. */
function hasHandedOver({ config, replicas, image, nodeId }: Services): boolean {
  const { topicsByName } = image();
  const led = Array.from(replicas.all())
    .flatMap(({ topic, partition }) => topicsByName.get(topic)?.partitions.get(partition) ?? [])
    .filter(({ leader }) => leader !== NO_LEADER);
  return config.get("odradek.step.aside.enable") && led.length > 0 && led.every(({ isr }) => !isr.includes(nodeId));
}

export const metrics: Resource = async (app, { services, monitor }) => {
  app.get("/metrics", { schema: { summary: "This node's metrics, for Prometheus" } }, async ({ session }, reply) => {
    session.require("DESCRIBE", "CLUSTER");
    const isVisible = ({ labels: { topic, group, user, clientId } }: Sample): boolean =>
      (topic === undefined || session.may("DESCRIBE", "TOPIC", topic)) &&
      (group === undefined || session.may("DESCRIBE", "GROUP", group)) &&
      ((user ?? clientId) === undefined || session.may("DESCRIBE_CONFIGS", "CLUSTER"));
    const text = await scrape(services, monitor.lagMetrics(), isVisible);
    reply.type(CONTENT_TYPE);
    return text;
  });
};
