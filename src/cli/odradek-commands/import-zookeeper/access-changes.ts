/**
 * The access decisions that differ between a ZooKeeper-mode broker and its imported node. No I/O.
 *
 * SimpleAclAuthorizer, AclAuthorizer and ours agree on the core: a DENY wins, the same operations imply Describe and
 * DescribeConfigs, `*` and `User:*` match everything, and an address is compared as text. They differ in which stored
 * ACLs can match at all, and the brokers differ in the operation that a request needs.
 */
import { Network } from "../../../../base/cidr.ts";
import { EXCEPT_INTERNAL } from "../../../../protocol/acl-presets.ts";
import {
  CLUSTER_NAME,
  nameIn,
  type Operation,
  operations,
  patternTypes,
  permissionTypes,
  type ResourceType,
  resourceTypes,
  WILDCARD,
} from "../../../../protocol/acls.ts";
import { isGroup } from "../../../../protocol/principals.ts";
import type { AccessSettings } from "../../../broker/config/access.ts";
import { isMembership } from "../../../broker/metadata/acl-groups.ts";
import type { AclImage, MetadataImage } from "../../../broker/metadata/image.ts";
import { AclIndex } from "../../../broker/security/acl/acl-index.ts";
import { verdictOf } from "../../../broker/security/acl/acl-rules.ts";
import type { StoredAcl } from "./acl-records.ts";
import type { Znodes } from "./znodes.ts";

export interface AccessChange {
  /** A client may be able to log in, or to read or change something, that the old broker denied it. */
  readonly isGain: boolean;
  readonly text: string;
}

export interface ImportedAcls {
  readonly stored: readonly StoredAcl[];
  readonly image: Pick<MetadataImage, "acls">;
  readonly access: AccessSettings;
  /** A token or a directory can put a user into a group. */
  readonly hasExternalGroups: boolean;
  readonly earliestRelease: EarliestRelease;
}

/** As 100 times the major release, plus the minor one. */
export type EarliestRelease = 100 | 200 | 204 | 208;

const EVERY_USER = "User:*";

/** ZooKeeper does not store the brokers' release, but later releases leave traces. */
export function earliestRelease(znodes: Znodes, hasStoredClusterId: boolean): EarliestRelease {
  if (znodes.has("/config/ips")) return 208;
  if (hasStoredClusterId) return 204;
  return znodes.has("/kafka-acl-extended") ? 200 : 100;
}

/** Every list is complete, because the operator must be able to check each entry. */
export function changeOf(isGain: boolean, sentence: string, items: Iterable<string>): AccessChange[] {
  const distinct = [...new Set(items)];
  return distinct.length === 0 ? [] : [{ isGain, text: `${sentence}: ${distinct.join("; ")}` }];
}

/** For a node with an authorizer. */
export function aclChanges(acls: ImportedAcls): AccessChange[] {
  const rules = new Rules(acls);
  return [...newlyMatching(acls), ...topicDeletion(rules), ...topicCreation(rules), ...laterRequests(rules)];
}

const isAllow = ({ permissionType }: AclImage): boolean => permissionType === permissionTypes.ALLOW;

function describeAcl(acl: AclImage): string {
  const { principal, host, resourceName } = acl;
  const pattern = acl.patternType === patternTypes.PREFIXED ? " with the prefix" : "";
  return (
    `${nameIn(permissionTypes, acl.permissionType)} ${principal} ${nameIn(operations, acl.operation)} on ` +
    `${nameIn(resourceTypes, acl.resourceType)}${pattern} ${resourceName}${host === WILDCARD ? "" : ` from ${host}`}`
  );
}

function isNetwork(host: string): boolean {
  try {
    return new Network(host) !== null;
  } catch {
    return false;
  }
}

/** The ACLs that the old authorizer stored, but did not apply. */
function newlyMatching({ stored, access, hasExternalGroups, earliestRelease }: ImportedAcls): AccessChange[] {
  const hasMembers = hasExternalGroups || stored.some(isMembership);
  const closes = access.allowsWithoutRule ? ", and their resources are no longer open to everyone" : "";
  const causes: [sentence: string, applies: (acl: StoredAcl) => boolean][] = [
    ["The old authorizer never matched a network as a host. These ACLs now apply", ({ host }) => isNetwork(host)],
    [
      "The old authorizer did not load an ACL at startup if its resource has a slash in its name, or a misspelt type " +
        `in its path. These ACLs now always apply${closes}`,
      ({ isLoadedAtStartup }) => !isLoadedAtStartup,
    ],
    [
      `Kafka 2.0 and 2.1.0 never matched a prefix of one character. If one of them ran, these ACLs begin to apply${closes}`,
      (acl) => earliestRelease < 204 && acl.patternType === patternTypes.PREFIXED && acl.resourceName.length === 1,
    ],
    [
      "The old authorizer had no groups of users. These ACLs now apply to a group's members, or make a user one",
      (acl) => isGroup(acl.principal) || isMembership(acl),
    ],
  ];
  const isGain = (acl: StoredAcl): boolean =>
    isAllow(acl) && !access.superUsers.has(acl.principal) && (hasMembers || !isGroup(acl.principal));
  const exceptions = stored.filter(
    (acl) => acl.resourceType === resourceTypes.TOPIC && acl.resourceName === EXCEPT_INTERNAL && isAllow(acl),
  );
  return [
    ...causes.flatMap(([sentence, applies]) =>
      [true, false].flatMap((gains) =>
        changeOf(gains, sentence, stored.filter((acl) => applies(acl) && isGain(acl) === gains).map(describeAcl)),
      ),
    ),
    ...changeOf(
      false,
      "These ACLs now take the cluster's own topics out of an ACL on all topics",
      exceptions.map(describeAcl),
    ),
  ];
}

/** The clients that an ACL names. */
type Clients = Pick<AclImage, "principal" | "host">;
const everyone: Clients = { principal: EVERY_USER, host: WILDCARD };

const describeClients = ({ principal, host }: Clients): string =>
  `${principal === EVERY_USER ? "every user" : principal}${host === WILDCARD ? "" : ` from ${host}`}`;

/** Evaluates the imported ACLs with the node's own code. */
class Rules {
  readonly acls: ImportedAcls;
  readonly #index = new AclIndex();

  constructor(acls: ImportedAcls) {
    this.acls = acls;
    this.#index.follow(acls.image.acls);
  }

  allows({ principal, host }: Clients, operation: Operation, type: ResourceType, resourceName: string): boolean {
    const resource = { resourceType: resourceTypes[type], resourceName };
    const query = { principal, clientHost: host, operation: operations[operation], ...resource };
    const { isAllowed, isResourceKnown } = verdictOf(this.#index, query);
    return isAllowed || (!isResourceKnown && this.acls.access.allowsWithoutRule);
  }

  /** The ACLs for the operation or for All, without those of super users. */
  on(operation: Operation, type: ResourceType): StoredAcl[] {
    return this.acls.stored.filter(
      (acl) =>
        acl.resourceType === resourceTypes[type] &&
        (acl.operation === operations.ALL || acl.operation === operations[operation]) &&
        !this.acls.access.superUsers.has(acl.principal),
    );
  }

  allowedOnCluster(operation: Operation): Clients[] {
    const named = this.on(operation, "CLUSTER").filter(isAllow);
    return [everyone, ...named].filter((clients) => this.allows(clients, operation, "CLUSTER", CLUSTER_NAME));
  }

  /** Whether all these clients may do it on every resource of the type, from every one of their hosts. */
  allowsEverywhere(clients: Clients, operation: Operation, type: ResourceType): boolean {
    const overlaps = ({ principal }: Clients): boolean =>
      principal === clients.principal || principal === EVERY_USER || clients.principal === EVERY_USER;
    if (this.on(operation, type).some((acl) => !isAllow(acl) && overlaps(acl))) return false;
    const names = this.acls.stored.filter((acl) => acl.resourceType === resourceTypes[type]);
    const resourceNames = new Set([WILDCARD, ...names.map(({ resourceName }) => resourceName)]);
    // A prefix also covers longer names, which an ACL for exactly its text does not. No resource's name has a NUL.
    return [...resourceNames].every((name) =>
      [name, `${name}\0`].every((each) => this.allows(clients, operation, type, each)),
    );
  }
}

/** A ZooKeeper-mode broker checked only the topic. A KRaft controller checks the cluster first. */
function topicDeletion(rules: Rules): AccessChange[] {
  const gaining = rules.allowedOnCluster("DELETE").filter((each) => !rules.allowsEverywhere(each, "DELETE", "TOPIC"));
  const cause = rules.allows(everyone, "DELETE", "CLUSTER", CLUSTER_NAME) && rules.on("DELETE", "CLUSTER").length === 0;
  return changeOf(
    true,
    `Delete or All on the cluster now allows deleting every topic, whatever the topic's ACLs say. ${
      cause ? "The cluster has no ACL, so allow.everyone.if.no.acl.found gives that to" : "That applies to"
    }`,
    gaining.map(describeClients),
  );
}

/** Kafka 1.x checked only the cluster (KIP-277). */
function topicCreation(rules: Rules): AccessChange[] {
  const { earliestRelease, access } = rules.acls;
  if (earliestRelease >= 200) return [];
  const isNew = (clients: Clients): boolean => !rules.allows(clients, "CREATE", "CLUSTER", CLUSTER_NAME);
  const named = rules.on("CREATE", "TOPIC").filter((acl) => isAllow(acl) && isNew(acl));
  const isOpen = access.allowsWithoutRule && isNew(everyone);
  return changeOf(
    true,
    "Kafka 1.x needed Create on the cluster to create a topic. Now Create or All on the topic is enough",
    [...named.map(describeAcl), ...(isOpen ? ["every user, for a topic without ACLs"] : [])],
  );
}

/** These let a client reach no resource that its ACLs did not name for it before, unless a DENY loses its effect. */
function laterRequests(rules: Rules): AccessChange[] {
  const { earliestRelease, stored } = rules.acls;
  const ifBefore = (release: number, items: readonly string[]): readonly string[] =>
    earliestRelease < release ? items : [];
  const writers = rules
    .on("WRITE", "TOPIC")
    .filter((acl) => isAllow(acl) && !rules.allows(acl, "IDEMPOTENT_WRITE", "CLUSTER", CLUSTER_NAME));
  const denials = rules
    .on("IDEMPOTENT_WRITE", "CLUSTER")
    .filter((acl) => !isAllow(acl) && acl.operation === operations.IDEMPOTENT_WRITE);
  const groupReaders = stored.filter(
    (acl) =>
      acl.resourceType === resourceTypes.GROUP &&
      isAllow(acl) &&
      !rules.allows(acl, "DESCRIBE", "CLUSTER", CLUSTER_NAME),
  );
  const holders = (operation: Operation): string[] => rules.allowedOnCluster(operation).map(describeClients);
  return [
    ...changeOf(
      false,
      "Since Kafka 2.8, a producer that may write to a topic needs no IdempotentWrite on the cluster. That applies to",
      ifBefore(208, writers.map(describeClients)),
    ),
    ...changeOf(
      true,
      "Since Kafka 2.8, these ACLs do not stop a producer that may write to a topic",
      ifBefore(208, denials.map(describeAcl)),
    ),
    ...changeOf(
      false,
      "Since Kafka 2.1, a client without Describe on the cluster can list the groups that it may describe. That applies to",
      ifBefore(204, groupReaders.map(describeClients)),
    ),
    ...changeOf(
      false,
      "Delete or All on a group also allows deleting it and its offsets, which Kafka before 1.1 and 2.4 could not. That applies to",
      ifBefore(204, rules.on("DELETE", "GROUP").filter(isAllow).map(describeClients)),
    ),
    ...changeOf(
      false,
      "AlterConfigs or All on a group also allows changing its settings, which old brokers did not have. That applies to",
      rules.on("ALTER_CONFIGS", "GROUP").filter(isAllow).map(describeClients),
    ),
    ...changeOf(
      false,
      "Alter on the cluster, which can grant any ACL, also covers the requests that the old release may have lacked: " +
        "those for SCRAM users, reassignments, elections, features, the quorum and aborting transactions. That applies to",
      holders("ALTER"),
    ),
    ...changeOf(
      false,
      "AlterConfigs on the cluster also covers quotas, since Kafka 2.6, and the brokers' settings, since 1.1. That applies to",
      ifBefore(208, holders("ALTER_CONFIGS")),
    ),
  ];
}
