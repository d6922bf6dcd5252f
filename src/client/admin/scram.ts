/** Lists the SCRAM credentials of users. */
import { code } from "../../../protocol/errors.ts";
import { DescribeUserScramCredentials } from "../../../protocol/generated/describe-user-scram-credentials.ts";
import { scramFacts } from "../../common/security/sasl/scram.ts";
import type { Client } from "../client.ts";
import { check } from "../errors.ts";
import { askAny } from "./cluster.ts";

export interface UserCredentials {
  readonly user: string;
  readonly mechanisms: readonly { readonly mechanism: string; readonly iterations: number }[];
}

/** Undefined asks for all users. */
export async function describeCredentials(client: Client, user: string | undefined): Promise<UserCredentials[]> {
  const response = await askAny(client, DescribeUserScramCredentials, {
    users: user === undefined ? null : [{ name: user }],
  });
  check(response);
  const found = response.results.filter(({ errorCode }) => errorCode !== code("RESOURCE_NOT_FOUND"));
  found.forEach(check);
  const nameOf = (id: number) => Object.entries(scramFacts).find(([, facts]) => facts.id === id)?.[0] ?? "UNKNOWN";
  return found.map((result) => ({
    user: result.user,
    mechanisms: result.credentialInfos.map(({ mechanism, iterations }) => ({
      mechanism: nameOf(mechanism),
      iterations,
    })),
  }));
}
