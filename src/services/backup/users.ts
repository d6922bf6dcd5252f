/** SCRAM users in a backup. Kafka's API lists them, and only Odradek's gives out their keys. */

import { KafkaError } from "../../../protocol/errors.ts";
import { AlterUserScramCredentials } from "../../../protocol/generated/alter-user-scram-credentials.ts";
import { DescribeUserScramCredentials } from "../../../protocol/generated/describe-user-scram-credentials.ts";
import { askAny } from "../../client/admin/cluster.ts";
import type { Client } from "../../client/client.ts";
import { check } from "../../client/errors.ts";
import { readScramKeys, upsertionOf } from "../../client/network/scram-keys.ts";
import type { ScramUser } from "./archive/format.ts";
import { BackupError } from "./errors.ts";
import { listed } from "./wording.ts";

const USERS_PER_REQUEST = 500;

/** Without their keys. */
export async function readUsers(client: Client): Promise<ScramUser[]> {
  const response = await askAny(client, DescribeUserScramCredentials, { users: null });
  check(response);
  response.results.forEach(check);
  return response.results.flatMap(({ user: name, credentialInfos }) =>
    credentialInfos.map(({ mechanism, iterations }) => ({ name, mechanism: mechanism as 1 | 2, iterations })),
  );
}

/** @throws BackupError */
export async function readUsersWithKeys(client: Client): Promise<ScramUser[]> {
  const response = await readScramKeys(client);
  if (response === null) {
    throw new BackupError(
      "--credentials needs brokers of a release after Odradek 0.5. Apache Kafka gives out no credentials.",
    );
  }
  if (response.errorCode !== 0) throw new BackupError(`Cannot read the credentials. ${response.errorMessage}`);
  return response.users;
}

const keyOf = ({ mechanism, name }: ScramUser): string => `${mechanism}:${name}`;

/** The credentials to add. One that the cluster has stays, and a user without keys is reported. */
export async function planUsers(client: Client, users: readonly ScramUser[], problems: string[]): Promise<ScramUser[]> {
  const existing = new Set((await readUsers(client)).map(keyOf));
  const missing = users.filter((each) => !existing.has(keyOf(each)));
  const keyless = [...new Set(missing.flatMap(({ name, keys }) => (keys === undefined ? name : [])))];
  if (keyless.length > 0) {
    problems.push(
      `The backup was taken without --credentials, so these users need a new password: ${keyless.join(", ")}.`,
    );
  }
  return missing.filter(({ keys }) => keys !== undefined);
}

/** @throws BackupError */
export async function restoreUsers(client: Client, users: readonly ScramUser[]): Promise<void> {
  // A request may name a user only once.
  for (const same of Map.groupBy(users, ({ mechanism }) => mechanism).values()) {
    for (let at = 0; at < same.length; at += USERS_PER_REQUEST) {
      const upsertions = same
        .slice(at, at + USERS_PER_REQUEST)
        .flatMap(({ keys, ...user }) => (keys === undefined ? [] : upsertionOf({ ...user, keys })));
      const { results } = await askAny(client, AlterUserScramCredentials, { deletions: [], upsertions });
      try {
        results.forEach(check);
      } catch (cause) {
        if (!(cause instanceof KafkaError)) throw cause;
        const names = results.flatMap(({ errorCode, user }) => (errorCode === 0 ? [] : user));
        throw new BackupError(`Cannot restore the users ${listed(names)}: ${cause.message}`, { cause });
      }
    }
  }
}
