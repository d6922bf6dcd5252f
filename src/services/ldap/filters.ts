/** Builds search filters in which names stay text. */
import { type Filter, FilterParser } from "ldapts";
import { messageOf } from "../../../base/message-of.ts";
import type { LdapSearch } from "../../broker/config/ldap.ts";
import { ConfigError } from "../../common/files/config-error.ts";

/** RFC 4515. Other characters are sent as UTF-8. */
const escaped = (text: string): string =>
  text.replace(/[\0()*\\]/g, (character) => `\\${character.charCodeAt(0).toString(16).padStart(2, "0")}`);

/** Replaces `{0}` and `{1}` in one pass, so that a placeholder within a name is text too. */
export function filterText(template: string, ...values: readonly string[]): string {
  return template.replace(/\{([01])\}/g, (all, index: string) => escaped(values[Number(index)] ?? all));
}

/**
 * Corrects two habits of the library. It reads each escaped byte as one character, whereas `\c3\bc` is the UTF-8 of
 * one (RFC 4515). And it rejects the spaces between parentheses that OpenLDAP and Active Directory accept.
 */
export function parseFilter(text: string): Filter {
  const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
  const plain = text
    .replace(/(?:\\[89a-f][\da-f])+/gi, (bytes) => utf8.decode(Buffer.from(bytes.replaceAll("\\", ""), "hex")))
    .replace(/(\([&|!]|\))\s+(?=[()])/g, "$1");
  return FilterParser.parseString(plain);
}

/** @throws ConfigError */
export function checkSearch(kind: "user" | "group", { filter, attribute }: LdapSearch): void {
  if (!/^[a-z][\w-]*$/i.test(attribute))
    throw new ConfigError(`odradek.ldap.${kind}.attribute must be the name of an attribute, such as cn.`);
  const setting = `odradek.ldap.${kind}.filter`;
  if (!(kind === "user" ? /\{0\}/ : /\{[01]\}/).test(filter))
    throw new ConfigError(
      `${setting} must have the placeholder {0}, as in (${kind === "user" ? "uid" : "member"}={0}).`,
    );
  try {
    // The library closes open parentheses itself.
    if (filter.split("(").length !== filter.split(")").length) throw new Error("its parentheses do not match");
    parseFilter(filterText(filter, "name", "name"));
  } catch (failure) {
    throw new ConfigError(`${setting} is not a valid LDAP filter: ${messageOf(failure)}`);
  }
}
