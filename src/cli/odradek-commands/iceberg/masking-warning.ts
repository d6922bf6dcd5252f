/** Warns that the table of a masked topic has all its fields. */
import { messageOf } from "../../../../base/message-of.ts";
import { listTopics } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { type ConnectorSettings, topicsOfSink } from "../../../services/http/connect/topics.ts";
import { readableRules, readMaskingRules } from "../../../services/masking/store.ts";
import { masksTopic } from "../../../services/masking/views.ts";

/** Never rejects, because the sink itself needs no access to the cluster's settings. */
export async function maskingWarning(client: Client, connector: ConnectorSettings): Promise<string | null> {
  try {
    const rules = readableRules(await readMaskingRules(client));
    if (rules.length === 0) return null;
    const existing = (await listTopics(client)).map(({ name }) => name);
    const masked = (topicsOfSink(connector, existing) ?? []).filter((topic) =>
      rules.some((rule) => masksTopic(rule, topic)),
    );
    if (masked.length === 0) return null;
    const deadLetters = connector["errors.deadletterqueue.topic.name"];
    const copies = deadLetters ? `the tables or the topic ${deadLetters}` : "the tables";
    return `Anyone who may read ${copies} sees these masked topics in full: ${masked.join(", ")}.`;
  } catch (failure) {
    return `Tables are not masked, and whether the topics have masking rules is unknown: ${messageOf(failure)}`;
  }
}
