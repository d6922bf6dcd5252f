/** Who may copy schemas under their ids. All subjects share the ids, so it takes the same right as IMPORT mode. */
import { CLUSTER_NAME } from "../../../protocol/acls.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { RequestContext } from "../../broker/apis/handler/api.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { allows } from "../../broker/apis/security/access.ts";

/** @throws CLUSTER_AUTHORIZATION_FAILED */
export function requireChoosingIds(services: Pick<Services, "authorizer">, context: RequestContext): void {
  if (allows(services, context, "ALTER_CONFIGS", "CLUSTER", CLUSTER_NAME)) return;
  throw new KafkaError(
    "CLUSTER_AUTHORIZATION_FAILED",
    "Copying schemas with their ids needs AlterConfigs on the cluster.",
  );
}
