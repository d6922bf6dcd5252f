/** `--scope KIND:PATTERN`: the objects that `--prune` may delete if no document declares them. */

import type { Kind } from "../../../services/apply/documents.ts";
import type { Change, PlanOptions } from "../../../services/apply/plan.ts";
import { ToolError } from "../../frame/tool.ts";

const kinds: ReadonlyMap<string, Kind> = new Map([
  ["topic", "KafkaTopic"],
  ["user", "KafkaUser"],
  ["connector", "KafkaConnector"],
  ["schema", "Schema"],
  ["policy", "TopicPolicy"],
  ["mask", "MaskingRule"],
]);

/** `declared` has KIND/NAME of every document. @throws ToolError */
export function scopeOf(
  words: readonly string[],
  declared: ReadonlySet<string>,
): Pick<PlanOptions, "isPruned" | "prunedKinds"> {
  const scopes = words.map((word) => {
    const [, name = "", pattern = ""] = /^(\w+):(.+)$/s.exec(word) ?? [];
    const kind = kinds.get(name);
    if (kind === undefined) {
      throw new ToolError(
        `--scope must be KIND:PATTERN, such as 'topic:shop.*'. The kinds are ${[...kinds.keys()].join(", ")}.`,
      );
    }
    return { kind, pattern: new RegExp(`^${pattern.split("*").map(RegExp.escape).join(".*")}$`, "s") };
  });
  return {
    prunedKinds: new Set(scopes.map(({ kind }) => kind)),
    isPruned: (kind, name) =>
      !declared.has(`${kind}/${name}`) && scopes.some((scope) => scope.kind === kind && scope.pattern.test(name)),
  };
}

/**
 * A sentence for each kind that is deleted although the files declare none of it, as when a file was left out. An
 * object that a scope names exactly does not count.
 */
export function emptiedScopes(
  changes: readonly Change[],
  declared: ReadonlySet<string>,
  words: readonly string[],
): string[] {
  return [...kinds].flatMap(([word, kind]) => {
    const { length } = changes.filter(
      (change) => change.action === "delete" && change.kind === kind && !words.includes(`${word}:${change.name}`),
    );
    if (length === 0 || declared.values().some((name) => name.startsWith(`${kind}/`))) return [];
    return `The files declare no ${kind}, so every ${word} in the scope is deleted: ${length} in all.`;
  });
}
