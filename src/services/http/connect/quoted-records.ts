/** A connector's errors and warnings can quote records, so they need Read on its topics. */
import { WILDCARD } from "../../../../protocol/acls.ts";
import { isStateTopic } from "../../../broker/metadata/state-topics.ts";
import type { ConnectorSummary } from "../connect-types.ts";
import type { Session } from "../kafka/session.ts";
import { type ConnectorSettings, topicsOfSink, topicsOfSource } from "./topics.ts";

const HIDDEN_TEXT = "The text is hidden, because it can quote a record. It needs Read on the connector's topics.";

/** If its topics are unknown, the caller needs Read on all but the cluster's own. */
function mayReadTopics(session: Session, type: string, config: ConnectorSettings): boolean {
  const { image, services } = session;
  if (services.authorizer === null) return true;
  const existing = [...image.topicsByName.keys()];
  const known = (type === "sink" ? topicsOfSink : topicsOfSource)(config, existing);
  const topics = known ?? [WILDCARD, ...existing.filter((topic) => !isStateTopic(image, topic))];
  return topics.every((topic) => session.may("READ", "TOPIC", topic));
}

export function withoutQuotedRecords(
  session: Session,
  summary: ConnectorSummary,
  config: ConnectorSettings,
): ConnectorSummary {
  const hasText =
    summary.error || summary.tasks.some(({ error, warning, tables }) => error || warning || tables.length > 0);
  if (!hasText || mayReadTopics(session, summary.type, config)) return summary;
  return {
    ...summary,
    error: summary.error && HIDDEN_TEXT,
    tasks: summary.tasks.map((task) => ({
      ...task,
      error: task.error && HIDDEN_TEXT,
      warning: task.warning && HIDDEN_TEXT,
      tables: task.tables.map((table) => ({ ...table, reason: table.reason && HIDDEN_TEXT, remedy: null })),
    })),
  };
}
