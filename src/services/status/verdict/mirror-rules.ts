/** Whether each mirrored topic is being copied. */

import type { MirrorDescription, TopicDescription } from "../../mirror/types.ts";
import { type StatusFacts, seesAllTopics } from "./facts.ts";
import type { Finding } from "./finding.ts";
import { commandLine, sentence, topicsText } from "./wording.ts";

const LAG_SECONDS_MAX = 300;
const FALLS_BEHIND = "A failover would lack what the source has received since.";

export function mirrorRules(facts: StatusFacts): Finding[] {
  // standby-rules.ts reports a source that has lost its history.
  return facts.mirrors
    .filter(({ state, lostHistory }) => state !== "promoted" && lostHistory === undefined)
    .flatMap((mirror) => findingsOf(facts, mirror));
}

function troubleOf({ state, pause, error, lagSeconds }: TopicDescription): "failed" | "paused" | "lagging" | "none" {
  if (state === "paused") return pause === null || pause.reason === "operator" ? "paused" : "failed";
  if (state === "failed" || (state === "copying" && error !== null)) return "failed";
  return state === "copying" && (lagSeconds ?? 0) > LAG_SECONDS_MAX ? "lagging" : "none";
}

function findingsOf(
  facts: StatusFacts,
  { name, topics, errors, bootstrapServers, state }: MirrorDescription,
): Finding[] {
  const visible = topics.filter(({ topic }) => facts.mayDescribe("TOPIC", topic));
  const { failed, paused, lagging } = Object.groupBy(visible, troubleOf);
  const about = (same: readonly TopicDescription[], verb: string, suffix = ".") => {
    const lagSeconds = same.reduce((longest, each) => Math.max(longest, each.lagSeconds ?? 0), 0);
    return {
      message: `Mirror ${name} ${verb} ${topicsText(same.map(({ topic }) => topic))}${suffix}`,
      sinceMs: lagSeconds > 0 ? Math.round(facts.nowMs - lagSeconds * 1000) : undefined,
      effect: FALLS_BEHIND,
    };
  };
  const fix = `Check its source, ${bootstrapServers}. \`${commandLine(facts, `mirror describe ${name}`)}\` has the details.`;
  const findings: Finding[] = [];
  if (failed !== undefined) {
    const cause = sentence(failed[0]?.pause?.message ?? failed[0]?.error ?? "the cause is unknown");
    // The message of a wait for schemas has its remedies, and the source is not at fault.
    const advice = failed[0]?.pause?.reason === "schemas" ? {} : { fix };
    findings.push({ code: "mirror-failed", ...about(failed, "does not copy", `: ${cause}`), ...advice });
  } else if (errors.length > 0) {
    // An error may name any topic.
    const cause = seesAllTopics(facts) && visible.length === topics.length ? `: ${sentence(errors[0] ?? "")}` : ".";
    const message = `Mirror ${name} cannot follow its source${cause}`;
    findings.push({ code: "mirror-failed", message, effect: FALLS_BEHIND, fix });
  } else if (topics.length === 0 && state === "running") {
    findings.push({
      code: "mirror-empty",
      message: `Mirror ${name} copies nothing: its pattern matches no topic that it may describe at the source.`,
      effect: "A failover would have no topics.",
      fix: `A pattern must match a whole name. Correct it with \`${commandLine(facts, `mirror alter ${name} --topics PATTERN`)}\`.`,
    });
  }
  if (paused !== undefined) {
    const commands = [commandLine(facts, `mirror resume ${name}`)];
    findings.push({ code: "mirror-paused", ...about(paused, "is paused for"), commands });
  }
  const lacking = visible.filter(({ missingSchemaIds, pause }) => missingSchemaIds && pause?.reason !== "schemas");
  if (lacking.length > 0) {
    const names = topicsText(lacking.map(({ topic }) => topic));
    findings.push({
      code: "mirror-schemas",
      message: `Mirror ${name} copies ${names} with schema ids that this cluster's registry lacks.`,
      effect: "Readers here cannot decode those records, and other schemas can get their ids.",
      commands: [commandLine(facts, `mirror copy-schemas ${name}`)],
    });
  }
  if (lagging !== undefined) {
    findings.push({ code: "mirror-lagging", ...about(lagging, "has not caught up with"), fix });
  }
  return findings.map((each) => ({ ...each, subject: name }));
}
