/** The access decisions that change with the broker's settings and logins, and not with its ACLs. No I/O. */
import { type AccessSettings, STANDARD_AUTHORIZER } from "../../../broker/config/access.ts";
import { zooKeeperAuthorizers } from "../../../broker/config/input/pre-kraft.ts";
import type { MetadataImage } from "../../../broker/metadata/image.ts";
import { booleanOf } from "../../../common/config/value.ts";
import { type AccessChange, changeOf } from "./access-changes.ts";

const AUTHORIZER = "authorizer.class.name";
const OWN_ZOOKEEPER = "authorizer.zookeeper.url";
const UNLESS_SAME = "unless the old broker had the same --override";

const isAscii = (text: string): boolean => /^\p{ASCII}*$/u.test(text);

/** `old` is without the overrides. `next` is null for a node without an authorizer. */
export function settingChanges(old: ReadonlyMap<string, string>, next: AccessSettings | null): AccessChange[] {
  const get = (name: string): string => old.get(name)?.trim() ?? "";
  const change = (isGain: boolean, text: string): AccessChange[] => [{ isGain, text }];
  const authorizer = get(AUTHORIZER);
  if (authorizer === "") {
    return next === null ? [] : change(false, `The ACLs begin to apply, ${UNLESS_SAME}`);
  }
  if (next === null) return change(true, `Without ${authorizer}, every client may do everything, ${UNLESS_SAME}`);
  const changes: AccessChange[] = [];
  if (![...zooKeeperAuthorizers, STANDARD_AUTHORIZER].includes(authorizer)) {
    changes.push(...change(true, `The rules of ${authorizer} are not carried over. Only the ACLs in ZooKeeper apply`));
  }
  if (get(OWN_ZOOKEEPER) !== "" && get(OWN_ZOOKEEPER) !== get("zookeeper.connect")) {
    const text = `The old authorizer kept its ACLs at ${get(OWN_ZOOKEEPER)} (${OWN_ZOOKEEPER}), but only those at zookeeper.connect are imported. Copy /kafka-acl and /kafka-acl-extended there first`;
    changes.push(...change(true, text));
  }
  if ((booleanOf(get("allow.everyone.if.no.acl.found")) === true) !== next.allowsWithoutRule) {
    const becomes = next.allowsWithoutRule ? "open to everyone" : "closed";
    changes.push(...change(next.allowsWithoutRule, `A resource without ACLs becomes ${becomes}, ${UNLESS_SAME}`));
  }
  const before = new Set(
    get("super.users")
      .split(";")
      .flatMap((each) => each.trim() || []),
  );
  return [
    ...changes,
    ...changeOf(
      true,
      `These become super users, ${UNLESS_SAME}`,
      [...next.superUsers].filter((each) => !before.has(each)),
    ),
    ...changeOf(
      false,
      `These stop being super users, ${UNLESS_SAME}`,
      [...before].filter((each) => !next.superUsers.has(each)),
    ),
  ];
}

/**
 * Kafka reads properties as Latin-1, so to it an "ä" that was saved as UTF-8 is "Ã¤". The import reads the old file in
 * the same way. A container starts from its variables again, which Odradek takes as they are.
 */
export function encodingChanges(old: ReadonlyMap<string, string>, isContainer: boolean): AccessChange[] {
  const namesWhere = (holds: (value: string) => boolean): string[] =>
    [...old].flatMap(([name, value]) => (holds(value) ? name : []));
  if (!isContainer) {
    return changeOf(
      false,
      'Kafka read the old file as Latin-1, so a UTF-8 "ä" was "Ã¤". The new file keeps that meaning. Odradek reads ' +
        'other files as UTF-8, so do not start it on the old one, and write \\u00C3\\u00A4 for that "ä" in the client ' +
        "files of its commands. That applies to",
      namesWhere((value) => /[\xc2-\xf4][\x80-\xbf]/.test(value)),
    );
  }
  const names = namesWhere((value) => !isAscii(value));
  const sentence =
    'Kafka read its variables as Latin-1, so "ä" was "Ã¤", and Odradek does not. To keep a password or a name as ' +
    "it was, write the latter in";
  const namesPrincipals = (name: string): boolean => /super\.users$|principal.*rules$/.test(name);
  return [
    ...changeOf(true, sentence, names.filter(namesPrincipals)),
    ...changeOf(
      false,
      sentence,
      names.filter((name) => !namesPrincipals(name)),
    ),
  ];
}

export function loginChanges({ scramCredentials }: Pick<MetadataImage, "scramCredentials">): AccessChange[] {
  const names = [...scramCredentials.values()].map(({ name }) => name).filter((name) => !isAscii(name));
  return changeOf(
    true,
    "Kafka rejected the SCRAM login of a name outside ASCII. These users can now log in",
    names.sort(),
  );
}
