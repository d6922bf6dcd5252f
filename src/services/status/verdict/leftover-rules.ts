/** Temporary settings that an interrupted or unfinished procedure has left, each with the command that removes it. */

import { counted, someOf } from "../../../../base/text.ts";
import { REPLICATION_RATES, THROTTLED_REPLICAS } from "../../../broker/config/throttle-names.ts";
import type { StatusFacts } from "./facts.ts";
import type { Finding } from "./finding.ts";
import { commandLine, nodesText } from "./wording.ts";

/** The next verdict has the commands for the others. */
const TOPICS_WITH_COMMAND = 10;

export function leftoverRules(facts: StatusFacts): Finding[] {
  const { leftovers } = facts;
  if (leftovers === undefined) return [];
  const command = (words: string): string => commandLine(facts, words);
  const running = facts.nodes.filter(({ isFenced, report }) => !isFenced && report !== null).map(({ id }) => id);
  const findings: Finding[] = [];
  const cordoned = leftovers.cordonedBrokers.filter((id) => running.includes(id));
  if (cordoned.length > 0) {
    findings.push({
      code: "drain-unfinished",
      nodes: cordoned,
      message: `A drain of ${nodesText(cordoned)} has not finished: there are still replicas, but no new ones are placed there.`,
      fix: "Run odradek brokers drain again, or remove the cordon.",
      commands: [command(`brokers undrain ${cordoned.join(" ")} --wait`)],
    });
  }
  if (leftovers.hasUnfinishedShrink) {
    findings.push({
      code: "shrink-unfinished",
      message:
        "The cluster has the defaults of three nodes, but its growth is turned off, as by an interrupted shrink.",
      fix: "Run odradek cluster shrink again, or turn the growth back on.",
      commands: [command("cluster grow --internal-only")],
    });
  }
  const topics = leftovers.throttledTopics.filter((name) => facts.mayDescribe("TOPIC", name));
  const brokers = leftovers.throttledBrokers.filter((id) => running.includes(id));
  const throttled = [
    ...(topics.length > 0 ? [`${counted(topics.length, "topic")} (${someOf(topics)})`] : []),
    ...(brokers.length > 0 ? [nodesText(brokers)] : []),
  ];
  if (throttled.length > 0) {
    findings.push({
      code: "throttle-left",
      message: `No reassignment is in progress, but replication is still throttled for ${throttled.join(" and ")}.`,
      commands: [
        ...topics
          .slice(0, TOPICS_WITH_COMMAND)
          .map((name) => command(`configs --alter --topic ${name} --delete-config ${THROTTLED_REPLICAS}`)),
        ...brokers.map((id) => command(`configs --alter --broker ${id} --delete-config ${REPLICATION_RATES}`)),
      ],
    });
  }
  return findings;
}
