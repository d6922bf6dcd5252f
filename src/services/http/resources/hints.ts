/** What the console offers unasked: a sample for the produce form, and the groups that need attention. */
import { SCHEMAS_TOPIC } from "../../registry/records.ts";
import { pageOf, pageQuery, type Resource, route } from "./route.ts";
import { applicationsOf } from "./stalls.ts";

export const hints: Resource = async (app) => {
  const samples = { summary: "A sample key and value, from the latest schemas of the topic's subjects" };
  route(app, "GET /api/v1/topics/:topic/samples", samples, async ({ session, name }) => {
    session.require("DESCRIBE", "TOPIC", name);
    if (!session.image.topicsByName.has(SCHEMAS_TOPIC)) return { key: null, value: null };
    const { sampleFor } = await import("../records/samples.ts");
    return { key: await sampleFor(session, `${name}-key`), value: await sampleFor(session, `${name}-value`) };
  });

  const stalled = { summary: "List the groups that have the finding group-stalled", query: pageQuery };
  route(app, "GET /api/v1/cluster/stalled-groups", stalled, async ({ session, query }) => {
    const { stalls, missingBrokers } = await applicationsOf(session);
    const visible = [...stalls.values()].filter(
      ({ group, topic }) => session.may("DESCRIBE", "GROUP", group) && session.may("DESCRIBE", "TOPIC", topic),
    );
    return {
      ...pageOf(
        visible.map(({ group }) => ({ id: group })),
        query,
        ({ id }) => id,
      ),
      missingBrokers,
    };
  });
};
