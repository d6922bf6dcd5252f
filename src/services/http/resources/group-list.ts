/** Reads the list of groups that a user types into the access check. A group's name may itself contain commas. */
import { GROUP_PREFIX, isGroup } from "../../../../protocol/principals.ts";
import { badRequest } from "../../../common/http/errors.ts";

const asPrincipal = (name: string): string => GROUP_PREFIX + name.replace(/^group\s*:\s*/i, "");

/**
 * Returns principals. `text` is a JSON array of names, or names between commas. A comma does not separate inside a name
 * that an ACL has (`named`), or inside an LDAP distinguished name.
 * @throws HttpError
 */
export function groupListIn(text: string, named: ReadonlySet<string>): string[] {
  if (/^\s*\[\s*["\]]/.test(text)) return namesInJson(text).map(asPrincipal);
  const parts = joinDistinguishedNames(text.split(/(?<!\\),/));
  const withCommas = [...named].filter((group) => group.includes(","));
  const groups: string[] = [];
  for (let at = 0; at < parts.length;) {
    const joined = (count: number): string =>
      asPrincipal(
        parts
          .slice(at, at + count)
          .join(",")
          .trim(),
      );
    const counts = withCommas.map((group) => group.split(",").length).filter((count) => named.has(joined(count)));
    const count = Math.max(1, ...counts);
    groups.push(joined(count));
    at += count;
  }
  return groups.filter((group) => group !== GROUP_PREFIX);
}

/** A distinguished name ends with its DC components, so a CN after one of them begins the next name. */
function joinDistinguishedNames(parts: readonly string[]): string[] {
  const attributeOf = (part = ""): string | undefined => /^\s*(?:Group:)?(\w+)=/.exec(part)?.[1]?.toUpperCase();
  const names: string[] = [];
  for (const [at, part] of parts.entries()) {
    const [previous, own] = [attributeOf(parts[at - 1]), attributeOf(part)];
    const continues = previous !== undefined && own !== undefined && (previous !== "DC" || own === "DC");
    names.push(continues && !isGroup(part.trim()) ? `${names.pop()},${part}` : part);
  }
  return names;
}

function namesInJson(text: string): string[] {
  try {
    const names: unknown[] = JSON.parse(text);
    if (names.every((name) => typeof name === "string")) return names;
  } catch {
    // The error below covers invalid JSON too.
  }
  throw badRequest('groups must be names separated by commas, or a JSON array such as ["Sales, EMEA","staff"].');
}
