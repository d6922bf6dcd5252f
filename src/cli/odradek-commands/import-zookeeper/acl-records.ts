/** The ACLs of Kafka's ZooKeeper authorizers as metadata records. An ACL is never left out, because it may deny. */
import * as v from "valibot";
import { operations, patternTypes, permissionTypes, resourceTypes } from "../../../../protocol/acls.ts";
import type { AclImage } from "../../../broker/metadata/image.ts";
import { type MetadataRecord, record } from "../../../broker/metadata/records/record.ts";
import { derivedId, invalidZnode, jsonAt } from "./old-cluster.ts";
import type { Znodes } from "./znodes.ts";

/** The name of a group or a transactional id may contain slashes. */
const ACL_PATH = /^\/kafka-acl(-extended\/prefixed)?\/([^/]+)\/(.+)$/s;

const AclData = v.object({
  acls: v.array(
    v.object({
      principal: v.pipe(v.string(), v.includes(":")),
      permissionType: v.string(),
      operation: v.string(),
      host: v.string(),
    }),
  ),
});

const TYPE_FOLDERS = ["Topic", "Group", "Cluster", "TransactionalId", "DelegationToken", "User"];

export interface StoredAcl extends AclImage {
  /** At startup the old authorizers read only the direct children of TYPE_FOLDERS. */
  readonly isLoadedAtStartup: boolean;
}

/** @throws CommandFailed */
export function aclRecords(znodes: Znodes): MetadataRecord[] {
  return storedAcls(znodes).map(({ isLoadedAtStartup: _, ...acl }) => record("AccessControlEntryRecord", acl));
}

/** @throws CommandFailed */
export function storedAcls(znodes: Znodes): StoredAcl[] {
  const acls = new Map<string, StoredAcl>();
  for (const path of [...znodes.keys()].filter((each) => ACL_PATH.test(each)).sort()) {
    const [, prefixed, type = "", resourceName = ""] = ACL_PATH.exec(path) ?? [];
    /** ZooKeeper has "ClusterAction" for CLUSTER_ACTION. */
    const codeIn = (table: Readonly<Record<string, number>>, word: string): number => {
      const found = Object.entries(table).find(([name]) => name.replaceAll("_", "") === word.toUpperCase());
      if (found === undefined) throw invalidZnode(path, `${JSON.stringify(word)} is unknown in an ACL`);
      return found[1];
    };
    for (const { principal, host, operation, permissionType } of jsonAt(znodes, path, AclData)?.acls ?? []) {
      const acl = {
        resourceType: codeIn(resourceTypes, type),
        resourceName,
        patternType: prefixed === undefined ? patternTypes.LITERAL : patternTypes.PREFIXED,
        principal,
        host,
        operation: codeIn(operations, operation),
        permissionType: codeIn(permissionTypes, permissionType),
      };
      const id = derivedId(...Object.values(acl));
      const isLoadedAtStartup = TYPE_FOLDERS.includes(type) && !resourceName.includes("/");
      if (isLoadedAtStartup || !acls.has(id)) acls.set(id, { id, ...acl, isLoadedAtStartup });
    }
  }
  return [...acls.values()];
}
