/**
 * Who may do what with a subject. `TOPIC-key` and `TOPIC-value` follow the ACLs of their topic. Any other subject needs
 * a right on the cluster, or an ACL on the topic name `_schemas:SUBJECT`, which no topic can have.
 */
import type { Operation, ResourceType } from "../../../protocol/acls.ts";
import type { SchemaVersion } from "../../broker/apis/handler/schema-registry.ts";
import { SCHEMAS_TOPIC } from "./records.ts";
import { allReferrers } from "./references.ts";
import type { RegistryState } from "./state.ts";
import { splitSubject, topicOfSubject } from "./subjects.ts";

/** The part of an HTTP session that is needed here. Without a name the resource is the cluster. */
export interface Permissions {
  /** The container that stands in for Confluent's registry. Its user could make any change in `_schemas` itself. */
  readonly ownsRegistry?: boolean;
  may(operation: Operation, resource: ResourceType, name?: string): boolean;
  /** @throws KafkaError */
  require(operation: Operation, resource: ResourceType, name?: string): void;
}

const operations = {
  read: { topic: "DESCRIBE", cluster: "DESCRIBE" },
  register: { topic: "WRITE", cluster: "ALTER" },
  delete: { topic: "DELETE", cluster: "ALTER" },
  configure: { topic: "ALTER_CONFIGS", cluster: "ALTER_CONFIGS" },
} as const;

export type Right = keyof typeof operations;

type Check = readonly [operation: Operation, resource: ResourceType, name?: string];

/** Any of them suffices. "" and `:.context:` stand for the settings of many subjects. */
function checksOf(right: Right, subject: string): Check[] {
  const { topic: onTopic, cluster: onCluster } = operations[right];
  const topic = topicOfSubject(subject);
  if (topic !== null) return [[onTopic, "TOPIC", topic]];
  const cluster: Check = [onCluster, "CLUSTER"];
  return splitSubject(subject).name === "" ? [cluster] : [[onTopic, "TOPIC", `${SCHEMAS_TOPIC}:${subject}`], cluster];
}

export function hasRight(caller: Permissions, right: Right, subject: string): boolean {
  return caller.ownsRegistry === true || checksOf(right, subject).some((check) => caller.may(...check));
}

/** @throws KafkaError */
export function requireRight(caller: Permissions, right: Right, subject: string): void {
  if (!hasRight(caller, right, subject)) caller.require(...(checksOf(right, subject)[0] as Check));
}

/** A caller that may read a schema may also read the versions that it refers to: without them it is of no use. */
export function mayReadVersion(caller: Permissions, state: RegistryState, version: SchemaVersion): boolean {
  const mayRead = ({ subject }: SchemaVersion): boolean => hasRight(caller, "read", subject);
  return mayRead(version) || allReferrers(state, [version]).some(mayRead);
}
