/** Finds the principals to which a copy of a masked topic, such as a dead-letter topic, would show more. */
import { isGroup } from "../../../protocol/principals.ts";
import type { MaskingRule } from "../../broker/config/policies/masking-rule.ts";
import { shortened } from "../../common/schemas/codec/payload-error.ts";
import { masksTopic, type Viewer } from "./views.ts";

export interface TopicCopy {
  readonly original: string;
  readonly copy: string;
  /** Its records have a header with the original's name, so a masked view of them gets the original's rules. */
  readonly namesOrigin: boolean;
}

/** The principals of the ACLs that may read the copy, but not the original. `User:*` stands for all others. */
export function readersOfCopyOnly({ authorizer, image }: Viewer["services"], original: string, copy: string): string[] {
  const readers = new Set<string>();
  const named = new Map([...image().acls.values()].map((acl) => [`${acl.host} ${acl.principal}`, acl]));
  for (const { principal, host } of [{ principal: "User:*", host: "*" }, ...named.values()]) {
    const user = { principal, clientHost: host, tokenGroups: isGroup(principal) ? [principal] : undefined };
    const mayRead = (topic: string): boolean => authorizer?.allows(user, "READ", "TOPIC", topic, true) ?? true;
    if (mayRead(copy) && !mayRead(original)) readers.add(principal);
  }
  return [...readers].sort();
}

/** Null if the copy is no more visible than the original. `readers` come from `readersOfCopyOnly`. */
export function copyWarning(
  rules: readonly MaskingRule[],
  { original, copy, namesOrigin }: TopicCopy,
  readers: readonly string[],
): string | null {
  const start = `Topic ${copy} gets copies of the records of the masked topic ${original}`;
  if (readers.length > 0)
    return `${start}. These may read the copies, but not the originals: ${shortened(readers.join(", "), 500)}.`;
  const hasViewers = rules.some(({ topics, spec }) => spec.viewers.length > 0 && topics.matches(copy));
  const missing = rules.find((rule) => masksTopic(rule, original) && !masksTopic(rule, copy));
  if (namesOrigin || !hasViewers || missing === undefined) return null;
  return `${start}, and its viewers see them without masking rule ${missing.name}. Add it to the topics of that rule.`;
}
