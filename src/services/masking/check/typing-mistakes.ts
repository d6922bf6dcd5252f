/** Finds what is surely a mistake in a rule, whatever the cluster has. A stored rule with one still applies. No I/O. */
import type { MaskingSpec } from "../../../broker/config/policies/masking-rule.ts";
import { shownKey } from "../../../common/files/shown-key.ts";

export interface RulePath {
  readonly path: string;
  /** Its place in the rule. */
  readonly at: readonly (string | number)[];
  readonly isShown: boolean;
}

export interface TypingMistake {
  readonly at: RulePath["at"];
  readonly message: string;
}

export const pathsOf = ({ show = [], fields }: MaskingSpec): RulePath[] => [
  ...show.map((path, index) => ({ path, at: ["show", index], isShown: true })),
  ...fields.map(({ path }, index) => ({ path, at: ["fields", index, "path"], isShown: false })),
];

/** A plain space within a name, as in a column `First Name`, is none of these. */
const pathMistakes: readonly (readonly [pattern: RegExp, problem: string])[] = [
  [/[,;|]|\s(key|value|headers)\./, "lists several paths. Give each its own entry"],
  [/[^\S ]|[\p{Cc}\p{Default_Ignorable_Code_Point}]| $| \.|\. /u, "has a stray space or an invisible character"],
  [/\.["'`“‘]|["`”]$/, "has quotation marks, which would be a part of the name"],
];

export function typingMistakesOf(spec: MaskingSpec): TypingMistake[] {
  const mistakes = pathsOf(spec).flatMap(({ path, at }): TypingMistake[] => {
    const problem = pathMistakes.find(([pattern]) => pattern.test(path))?.[1];
    return problem === undefined ? [] : [{ at, message: `The path ${shownKey(path)} ${problem}.` }];
  });
  // A comma has a meaning in {1,3}, and is harmless in [a,b].
  if (/[,;"'/]|[^!-~]/.test(spec.topics.replace(/\{[\d,]+\}|\[[^\]]*\]/g, ""))) {
    const message = `The pattern ${shownKey(spec.topics)} has a character that no topic's name has. Write several topics as orders|payments.`;
    mistakes.push({ at: ["topics"], message });
  }
  return mistakes;
}
