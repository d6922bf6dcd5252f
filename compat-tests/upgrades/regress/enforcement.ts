/** A listing shows what a cluster has stored. This checks that each broker also enforces a change of the ACLs. */

import { ZERO_UUID } from "../../../base/uuid.ts";
import { errorName } from "../../../protocol/errors.ts";
import { Metadata } from "../../../protocol/generated/metadata.ts";
import { createAcls, deleteAcls } from "../../../src/client/admin/acls.ts";
import { connect } from "../../../tests/harness/topics.ts";
import { TIMEOUT_MS, until } from "../../../tests/harness/wait.ts";
import type { UsedDeployment } from "./deployment.ts";

const [TOPIC, LITERAL, ALL, DENY] = [2, 3, 2, 2];
const RESOURCE = { resourceType: TOPIC, resourceName: "probed", patternType: LITERAL };
const ENTRY = { principal: "User:*", host: "*", operation: ALL, permissionType: DENY };

/** Denies the stock clients a topic, and then removes that ACL. Returns what a broker has not followed. */
export async function unenforcedAcls({ client, bootstrap, nodes, shopAccess }: UsedDeployment): Promise<string[]> {
  const shop = await connect(bootstrap, shopAccess.properties);
  using _ = { [Symbol.dispose]: () => shop.close() };
  await shop.metadata([]);
  const request = {
    topics: [{ name: RESOURCE.resourceName, topicId: ZERO_UUID }],
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  };
  const errorAt = async (id: number): Promise<string> =>
    errorName((await shop.send(id, Metadata, request)).topics[0]?.errorCode ?? 0);
  const differences = async (expected: string, when: string): Promise<string[]> => {
    const deadlineMs = performance.now() + TIMEOUT_MS / 4;
    const errors = await until(() => Promise.all(nodes.map(({ id }) => shop.retry(() => errorAt(id)))), {
      holds: (found) => found.every((error) => error === expected) || performance.now() > deadlineMs,
      intervalMs: 200,
    });
    return errors.flatMap((error) => (error === expected ? [] : `${when}, a broker responds with ${error}`));
  };
  await createAcls(client, RESOURCE, [ENTRY]);
  const denied = await differences("TOPIC_AUTHORIZATION_FAILED", "under an ACL that denies a topic");
  await deleteAcls(client, RESOURCE, [ENTRY]);
  return [...denied, ...(await differences("UNKNOWN_TOPIC_OR_PARTITION", "after the removal of an ACL"))];
}
