/**
 * ExportScramKeys, an API of Odradek's own that ApiVersions does not list: every SCRAM credential, for a backup. The
 * keys do not let anyone authenticate as the user. They do allow guessing passwords offline, so no ACL grants
 * them (ADR 56).
 */
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Message } from "../../../../protocol/message.ts";
import { api } from "../../../broker/apis/handler/api.ts";
import { onCluster } from "../../../broker/apis/security/access.ts";
import { OWN_KEYS_FROM } from "../../../client/network/api-versions.ts";
import type { ScramUser } from "../archive/format.ts";

export interface ScramKeysResponse {
  readonly errorCode: number;
  readonly errorMessage: string | null;
  readonly users: ScramUser[];
}

export const ExportScramKeys: Message<null, ScramKeysResponse> = {
  key: OWN_KEYS_FROM + 58,
  name: "ExportScramKeys",
  versions: [0, 0],
  flexibleFrom: 1,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: () => null,
  writeRequest: () => {},
  readResponse: (from) => JSON.parse(new TextDecoder().decode(from.bytes())),
  writeResponse: (to, response) => to.bytes(new TextEncoder().encode(JSON.stringify(response))),
};

const WHO_MAY =
  "Only a super user may read them, without a delegation token. A cluster without an authorizer gives them out only on its inter-broker listener.";

export const exportScramKeys = api({
  message: ExportScramKeys,
  versions: [0, 0],
  listeners: ["broker"],
  advertised: false,
  access: [onCluster("ALTER")],
  errorResponse: (_, errorCode): ScramKeysResponse => ({ errorCode, errorMessage: WHO_MAY, users: [] }),
  handle({ authorizer, config, image }, _, { principal, authMethod, listener }): ScramKeysResponse {
    const isTrusted =
      authorizer === null
        ? listener === config.static.interBrokerListenerName
        : config.static.access.superUsers.has(principal);
    if (!isTrusted || authMethod === "delegationToken") throw new KafkaError("CLUSTER_AUTHORIZATION_FAILED");
    const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString("base64");
    const users = Array.from(image().scramCredentials.values(), ({ name, mechanism, iterations, ...keys }) => ({
      name,
      mechanism: mechanism as 1 | 2,
      iterations,
      keys: { salt: text(keys.salt), storedKey: text(keys.storedKey), serverKey: text(keys.serverKey) },
    }));
    return { errorCode: 0, errorMessage: null, users };
  },
});
