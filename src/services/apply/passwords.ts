/** Finds the passwords of users through config providers, and compares them with the cluster's. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import type { Client } from "../../client/client.ts";
import { ClientError } from "../../client/errors.ts";
import type { ChannelError } from "../../client/network/channel-error.ts";
import type { Surroundings } from "../../client/security.ts";
import { formatJaas } from "../../common/config/jaas.ts";
import { resolvePlaceholders } from "../../common/config/providers.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import type { Declared } from "./documents.ts";

const PACKAGE = "org.apache.kafka.common.config.provider";
const BUILT_IN = { env: "EnvVarConfigProvider", file: "FileConfigProvider", dir: "DirectoryConfigProvider" };

export interface PasswordSource extends Surroundings {
  /** Holds a directory for each Secret, with a file for each key. */
  readonly secretsDirectory: string | undefined;
  /** Its `config.providers` settings add to the built-in providers, or restrict them. */
  readonly settings: ReadonlyMap<string, string>;
}

/**
 * Null if the document names no password and there is no Secret with the user's name, which Strimzi would generate.
 * @throws ConfigError
 */
export function passwordOf({ documentName, spec }: Declared<"KafkaUser">, source: PasswordSource): string | null {
  const given = spec.authentication?.password;
  if (typeof given === "string") return resolved(given, source);
  if (given !== undefined) return fromSecret(given.valueFrom.secretKeyRef, source);
  const { secretsDirectory, workingDirectory } = source;
  const hasSecret =
    secretsDirectory !== undefined && existsSync(resolve(workingDirectory, secretsDirectory, documentName));
  return hasSecret ? fromSecret({ name: documentName, key: "password" }, source) : null;
}

function fromSecret({ name, key }: { readonly name: string; readonly key: string }, source: PasswordSource): string {
  const { secretsDirectory, workingDirectory } = source;
  if (secretsDirectory === undefined) {
    throw new ConfigError(`Its password is in the Secret ${name}: name a secrets directory that has ${name}/${key}.`);
  }
  if (/[/:}]/.test(name + key) || name === "..") throw new ConfigError(`${name}/${key} is not the key of a Secret.`);
  return resolved(`\${dir:${resolve(workingDirectory, secretsDirectory, name)}:${key}}`, source);
}

function resolved(placeholder: string, source: PasswordSource): string {
  const own = [...source.settings].filter(([name]) => name.startsWith("config.providers."));
  const classes = Object.entries(BUILT_IN).map(
    ([alias, name]) => [`config.providers.${alias}.class`, `${PACKAGE}.${name}`] as const,
  );
  const aliases = [...Object.keys(BUILT_IN), ...(source.settings.get("config.providers")?.split(",") ?? [])];
  const settings = new Map([...classes, ...own, ["config.providers", aliases.join(",")], ["password", placeholder]]);
  resolvePlaceholders(settings, source, []);
  // An editor or `echo` ends the file with a line break.
  const password = (settings.get("password") as string).replace(/\r?\n$/, "");
  if (password === placeholder) throw new ConfigError(`The provider of its password is none of ${aliases.join(", ")}.`);
  if (password === "") throw new ConfigError(`Its password, ${placeholder}, is empty.`);
  return password;
}

/** Whether the cluster accepts the password; null if it cannot be asked. */
export type PasswordCheck = (user: string, password: string) => Promise<boolean | null>;

/**
 * No API returns a credential, so this authenticates as the user. That needs SCRAM-SHA-512 on the command's listener.
 * `connect` returns a client with the command's properties and these overrides.
 */
export function checkByLogin(
  admin: Client,
  connect: (overrides: readonly (readonly [string, string])[]) => Promise<Client>,
): PasswordCheck {
  let isPossible = /^SASL/i.test(admin.properties.string("security.protocol") ?? "");
  return async (username, password) => {
    if (!isPossible) return null;
    const options = new Map(Object.entries({ username, password }));
    const client = await connect([
      ["sasl.mechanism", "SCRAM-SHA-512"],
      ["sasl.jaas.config", formatJaas({ module: "org.apache.kafka.common.security.scram.ScramLoginModule", options })],
    ]);
    try {
      await client.retry(() => client.metadata([]));
      return true;
    } catch (failure) {
      // A failed TLS handshake says nothing about the password.
      const isLoginRejected =
        failure instanceof ClientError && (failure.cause as ChannelError | undefined)?.step === "login";
      if (!isLoginRejected) throw failure;
      if (failure.message.includes("enabled mechanisms")) isPossible = false;
      return isPossible ? false : null;
    } finally {
      client.close();
    }
  };
}
