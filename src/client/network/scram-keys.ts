/** Carries SCRAM credentials from one Odradek cluster to another, for backups and mirrors (ADR 56). */
import type { ScramCredentialUpsertion } from "../../../protocol/generated/alter-user-scram-credentials.ts";
import { newExportScramKeys } from "../../../protocol/generated/own/export-scram-keys.ts";
import type { Message } from "../../../protocol/message.ts";
import { importedScramKeys } from "../../common/security/sasl/scram-keys.ts";
import type { Client } from "../client.ts";
import { ChannelError } from "./channel-error.ts";

type Keys<Form> = { readonly salt: Form; readonly storedKey: Form; readonly serverKey: Form };

export interface ScramKeys {
  readonly name: string;
  readonly mechanism: 1 | 2;
  readonly iterations: number;
  /** In base64. */
  readonly keys: Keys<string>;
}

export interface ScramKeysResponse {
  readonly errorCode: number;
  readonly errorMessage: string | null;
  readonly users: ScramKeys[];
}

export const ExportScramKeys: Message<null, ScramKeysResponse> = newExportScramKeys();

export function scramKeysOf(
  credential: Keys<Uint8Array> & { name: string; mechanism: number; iterations: number },
): ScramKeys {
  const { name, mechanism, iterations, salt, storedKey, serverKey } = credential;
  const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString("base64");
  const keys = { salt: text(salt), storedKey: text(storedKey), serverKey: text(serverKey) };
  return { name, mechanism: mechanism as 1 | 2, iterations, keys };
}

export function upsertionOf({ keys, ...user }: ScramKeys): ScramCredentialUpsertion {
  const bytes = (text: string): Uint8Array => Buffer.from(text, "base64");
  const saltedPassword = importedScramKeys(bytes(keys.storedKey), bytes(keys.serverKey));
  return { ...user, salt: bytes(keys.salt), saltedPassword };
}

/** Null if the brokers do not have the API. */
export function readScramKeys(client: Client): Promise<ScramKeysResponse | null> {
  const send = () =>
    client.sendToAny(ExportScramKeys, null).catch((failure) => {
      if (failure instanceof ChannelError && failure.sent && failure.failure !== "timeout") return null;
      throw failure;
    });
  // A broker closes the connection on an API that it does not know. One that is going down does so only once.
  return client.retry(async () => (await send()) ?? (await send()));
}
