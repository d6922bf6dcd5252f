/** SCRAM credentials before the first broker: znodes in the format of Kafka 2.8, imported when that broker joins. */

import type { UserCredentials } from "../../../client/admin/scram.ts";
import { isScramMechanism } from "../../../common/security/sasl/salted-credential.ts";
import { type ScramName, scramFacts } from "../../../common/security/sasl/scram.ts";
import { scramKeys } from "../../../common/security/sasl/scram-keys.ts";
import { parseConfig } from "../../../services/zookeeper/kafka/config-writes.ts";
import { CLUSTER_PATH, ClusterDescription, IMPORT_REFUSED } from "../../../services/zookeeper/kafka/discovery.ts";
import { decodeName, encodeName } from "../../../services/zookeeper/kafka/entities.ts";
import { bytesOf, parseJson } from "../../../services/zookeeper/kafka/json.ts";
import type { ZooKeeperClient } from "../../../services/zookeeper/protocol/client.ts";
import { ZooKeeperError } from "../../../services/zookeeper/protocol/errors.ts";
import { createModes, OPEN_ACL } from "../../../services/zookeeper/protocol/messages.ts";
import { parentOf } from "../../../services/zookeeper/protocol/paths.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed } from "../../frame/tool.ts";
import { connectZooKeeper } from "../../frame/zookeeper.ts";
import type { Changes } from "./entity.ts";
import { credentialOf } from "./scram.ts";

/** Resolves with false, without calling `use`, once a broker has joined or if the server is not an endpoint. */
export async function withEarlyUsers(
  context: ToolContext,
  connectString: string,
  use: (users: EarlyUsers) => Promise<void>,
): Promise<boolean> {
  const { client, chroot } = await connectZooKeeper(context, connectString);
  try {
    const node = await client.request("getData", { path: CLUSTER_PATH, watch: false }).catch(absent);
    const cluster = node && parseJson(ClusterDescription, node.data);
    if (cluster === null || cluster.chroot !== null) return false;
    // A broker that runs beside the endpoint, as a cluster of its own, imports nothing.
    const registered = await client
      .request("getChildren", { path: `${chroot}/brokers/ids`, watch: false })
      .catch(absent);
    if (registered?.children.length) return false;
    if (cluster.refusesImport) throw new CommandFailed(IMPORT_REFUSED);
    await use(new EarlyUsers(client, `${chroot}/config/users`, context));
    if (cluster.hasAuthorizer) {
      context.printError(
        "WARN The first broker to join imports these users, if the controller's super.users has User:ANONYMOUS.",
      );
    }
    return true;
  } catch (cause) {
    if (!(cause instanceof ZooKeeperError)) throw cause;
    throw new CommandFailed(`Cannot access ${chroot}/config/users at ${connectString}: ${cause.message}.`, { cause });
  } finally {
    await client.close();
  }
}

function absent(cause: unknown): null {
  if (cause instanceof ZooKeeperError && cause.code === "NONODE") return null;
  throw cause;
}

export class EarlyUsers {
  private readonly client: ZooKeeperClient;
  private readonly folder: string;
  private readonly context: ToolContext;

  constructor(client: ZooKeeperClient, folder: string, context: ToolContext) {
    this.client = client;
    this.folder = folder;
    this.context = context;
  }

  /** Undefined asks for all users. */
  async describe(only: string | undefined): Promise<UserCredentials[]> {
    const listed = await this.client.request("getChildren", { path: this.folder, watch: false }).catch(absent);
    const users = (listed?.children ?? []).flatMap((segment) => decodeName(segment) ?? []).sort();
    const found: UserCredentials[] = [];
    for (const user of users.filter((name) => name === (only ?? name))) {
      const mechanisms = [...(await this.read(user)).config]
        .filter(([name]) => isScramMechanism(name))
        .map(([mechanism, text]) => ({ mechanism, iterations: Number(/iterations=(\d+)/.exec(text)?.[1]) }));
      if (mechanisms.length > 0) found.push({ user, mechanisms });
    }
    return found;
  }

  /** Each change names a SCRAM mechanism. */
  async alter(user: string, changes: Changes): Promise<void> {
    const { path, config, version } = await this.read(user);
    for (const [name, text] of changes) {
      if (text !== null) config.set(name, this.credentialText(user, name as ScramName, text));
      else if (!config.delete(name)) throw new CommandFailed(`Cannot delete ${name}: it is not set for this user.`);
    }
    const data = bytesOf(JSON.stringify({ version: 1, config: Object.fromEntries(config) }));
    if (version === undefined) await this.create(path, data);
    else await this.client.request("setData", { path, data, version });
  }

  private credentialText(user: string, name: ScramName, text: string): string {
    const { iterations, salt, saltedPassword } = credentialOf(user, name, text, this.context.io.ports.random);
    const { storedKey, serverKey } = scramKeys(scramFacts[name].id, saltedPassword);
    return `salt=${salt.toBase64()},stored_key=${storedKey.toBase64()},server_key=${serverKey.toBase64()},iterations=${iterations}`;
  }

  private async read(
    user: string,
  ): Promise<{ path: string; config: Map<string, string>; version: number | undefined }> {
    const path = `${this.folder}/${encodeName(user)}`;
    const node = await this.client.request("getData", { path, watch: false }).catch(absent);
    return { path, config: new Map(node?.data?.length ? parseConfig(node.data) : []), version: node?.stat.version };
  }

  /** With its parents. */
  private async create(path: string, data: Uint8Array | null): Promise<void> {
    const parent = parentOf(path);
    const found = await this.client.request("getData", { path: parent, watch: false }).catch(absent);
    if (found === null) await this.create(parent, null);
    await this.client.request("create", { path, data, acl: OPEN_ACL, flags: createModes.PERSISTENT });
  }
}
