/** Warns of a sink whose dead-letter topic is more visible than the masked topic that it reads. */
import { copyWarning, readersOfCopyOnly } from "../../masking/copies.ts";
import { masksTopic, rulesOf } from "../../masking/views.ts";
import type { ConnectorSummary } from "../connect-types.ts";
import type { Session } from "../kafka/session.ts";
import { type ConnectorSettings, deadLetterCopies } from "./topics.ts";

/** Only for a caller that can correct it: a viewer would learn where to look. */
export function withCopyWarning(
  session: Session,
  summary: ConnectorSummary,
  config: ConnectorSettings,
): ConnectorSummary {
  const rules = rulesOf(session.services);
  if (rules.length === 0 || !session.may("ALTER", "CLUSTER")) return summary;
  for (const each of deadLetterCopies(config, [...session.image.topicsByName.keys()])) {
    if (!rules.some((rule) => masksTopic(rule, each.original))) continue;
    const warning = copyWarning(rules, each, readersOfCopyOnly(session.services, each.original, each.copy));
    if (warning === null) continue;
    return {
      ...summary,
      tasks: summary.tasks.map((task) => ({ ...task, warning: `${warning} ${task.warning ?? ""}`.trim() })),
    };
  }
  return summary;
}
