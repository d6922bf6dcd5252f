/** For a broker that runs alone: takes the SCRAM users and quotas that a command has written to ZooKeeper. */
import type { Logger } from "../../../../base/ports.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import { ConfigError } from "../../../common/files/config-error.ts";
import type { ZooKeeperClient } from "../protocol/client.ts";
import { ZooKeeperError } from "../protocol/errors.ts";
import { ANY_VERSION } from "../protocol/messages.ts";
import { parseConfig, writeConfig } from "./config-writes.ts";
import { ownCalls } from "./controller-calls.ts";
import { CLUSTER_PATH, ClusterDescription } from "./discovery.ts";
import { entityAt } from "./entities.ts";
import { parseJson } from "./json.ts";

export interface UserImport {
  readonly client: ZooKeeperClient;
  readonly chroot: string;
  /** The broker has not served clients yet. */
  readonly isNew: boolean;
  /** `zookeeper.set.acl`: Apache's broker would have closed these znodes to anonymous clients at its first startup. */
  readonly protectsZnodes: boolean;
}

/**
 * In Odradek's ZooKeeper an imported znode is emptied, so that it cannot undo a later change of the password. Apache's
 * ZooKeeper is left as it is, and so is read only once. @throws ConfigError, ZooKeeperError
 */
export async function importUsers(
  { client, chroot, isNew, protectsZnodes }: UserImport,
  services: Pick<Services, "controller" | "image">,
  logger: Logger,
): Promise<void> {
  const absent = (error: unknown): null => {
    if (error instanceof ZooKeeperError && error.code === "NONODE") return null;
    throw error;
  };
  const folder = `${chroot}/config/users`;
  const cluster = await client.request("getData", { path: CLUSTER_PATH, watch: false }).catch(absent);
  const isOurs = cluster !== null;
  // Once brokers have joined that endpoint, the znodes show their cluster's users.
  if (isOurs && parseJson(ClusterDescription, cluster.data).chroot !== null) return;
  const users = await client.request("getChildren", { path: folder, watch: false }).catch(absent);
  if (!isNew && !isOurs) return;
  for (const name of users?.children ?? []) {
    const path = `${folder}/${name}`;
    const { data } = await client.request("getData", { path, watch: false });
    const entity = entityAt(["users", name]);
    if (entity === null || !data?.length) continue;
    if (!isNew && protectsZnodes) {
      logger.warn(`Not importing ${path}, because zookeeper.set.acl is true and any client may have written it`);
      continue;
    }
    try {
      await writeConfig(ownCalls(services.controller), services.image(), entity, parseConfig(data), false);
    } catch (failure) {
      if (!(failure instanceof KafkaError || failure instanceof ZooKeeperError)) throw failure;
      throw new ConfigError(`Cannot import ${path} from ZooKeeper: ${failure.message}`);
    }
    if (isOurs) await client.request("setData", { path, data: null, version: ANY_VERSION });
    logger.info(`Imported ${path} from ZooKeeper`);
  }
}
