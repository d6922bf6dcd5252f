/** TLS and SASL of a client, from the `ssl.*` and `sasl.*` properties. Loaded only when security.protocol needs it. */
import type { Ports, TlsClient } from "../../base/ports.ts";
import { parseJaas } from "../common/config/jaas.ts";
import { clientLoginFromJaasFile, krb5ConfOf } from "../common/config/jaas-file.ts";
import { KERBEROS_MODULE, kerberosIdentity, kerberosService } from "../common/config/kerberos.ts";
import { isMskIamHandler, usesMskIam } from "../common/config/msk-iam.ts";
import { makesUnsignedTokens, nodeTokenSettings } from "../common/config/oauthbearer.ts";
import { listenerPrefix, securityConfig } from "../common/config/security-config.ts";
import type { ExternalSources } from "../common/config/sources.ts";
import { oauthBearerClient } from "../common/security/sasl/bearer-client.ts";
import { gssapiClient, gssapiOf } from "../common/security/sasl/gssapi.ts";
import { plainClient } from "../common/security/sasl/plain.ts";
import { mechanisms } from "../common/security/sasl/sasl.ts";
import { scramClient } from "../common/security/sasl/scram-client.ts";
import type { ReadFile } from "../common/security/tls/tls-settings.ts";
import { ClientError } from "./errors.ts";
import { mskIamExchange } from "./msk-iam.ts";
import type { PeerLogin } from "./network/login.ts";
import type { ClientProperties } from "./properties.ts";

/** A client's `ssl.*` and `sasl.*` properties have the names and defaults of a broker's, without a listener prefix. */
const NO_LISTENER = "client";
const NONCE_BYTES = 24;

export interface Surroundings extends ExternalSources {
  readonly workingDirectory: string;
}

export async function clientTls(properties: ClientProperties, readFile: ReadFile): Promise<TlsClient> {
  const { tlsOf } = await import("../common/security/tls/tls-settings.ts");
  if (properties.string("ssl.engine.factory.class")) throw needsJava("ssl.engine.factory.class");
  return tlsOf(securityConfig(properties.texts, NO_LISTENER), readFile).client;
}

export async function clientLogin(
  properties: ClientProperties,
  ports: Pick<Ports, "clock" | "disk" | "net" | "random">,
  surroundings?: Surroundings,
): Promise<(host: string) => PeerLogin> {
  if (usesMskIam(properties.texts)) return mskIamLogin(properties);
  const mechanism = properties.choice("sasl.mechanism", mechanisms, "GSSAPI");
  if (properties.string("sasl.client.callback.handler.class")) throw needsJava("sasl.client.callback.handler.class");
  const jaas =
    properties.string("sasl.jaas.config") ??
    (surroundings && clientLoginFromJaasFile(mechanism, surroundings, surroundings.workingDirectory)[0]?.[1]);
  if (jaas === undefined) {
    throw new ClientError(
      properties.string("sasl.mechanism") === undefined
        ? `Set sasl.mechanism (${mechanisms.join(", ")}) and sasl.jaas.config in the client properties.`
        : `Set sasl.jaas.config in the client properties: ${mechanism} needs it.`,
    );
  }
  const entry = parseJaas(jaas);
  const { options } = entry;
  if (properties.string("sasl.mechanism") === undefined && entry.module !== KERBEROS_MODULE) {
    throw new ClientError(
      `Set sasl.mechanism in the client properties: its default, GSSAPI, cannot use ${entry.module}.`,
    );
  }
  if (mechanism === "GSSAPI") {
    const { environment = {}, workingDirectory = "/" } = surroundings ?? {};
    const files = { workingDirectory, krb5Conf: krb5ConfOf(environment) };
    const identity = kerberosIdentity(entry, "sasl.jaas.config", files);
    const service = kerberosService(entry, properties.string("sasl.kerberos.service.name") ?? null);
    return (host) => ({ mechanism, exchange: gssapiClient(gssapiOf(ports.net), identity, service, host) });
  }
  if (mechanism === "OAUTHBEARER" && makesUnsignedTokens({ originals: properties.texts }, NO_LISTENER, options)) {
    const { unsignedTokenSource } = await import("../common/security/sasl/unsigned-token.ts");
    const source = unsignedTokenSource(options, ports.clock);
    return () => ({ mechanism, exchange: oauthBearerClient(source) });
  }
  if (mechanism === "OAUTHBEARER") {
    const { TokenSource } = await import("../common/security/sasl/token-source.ts");
    const source = new TokenSource(tokenSettings(properties, options), ports);
    return () => ({ mechanism, exchange: oauthBearerClient(source) });
  }
  const user = options.get("username");
  const password = options.get("password");
  if (user === undefined || password === undefined) {
    throw new ClientError(`sasl.jaas.config needs a username and a password for ${mechanism}.`);
  }
  if (mechanism === "PLAIN") return () => ({ mechanism, exchange: plainClient(user, password) });
  const isToken = options.get("tokenauth")?.toLowerCase() === "true";
  return () => {
    const nonce = Buffer.from(ports.random.bytes(NONCE_BYTES)).toString("base64url");
    return { mechanism, exchange: scramClient({ mechanism, user, password, nonce, isToken }) };
  };
}

/** MSK's IAM listener takes OAUTHBEARER as well as AWS_MSK_IAM, and AWS's signer makes only that token. */
function mskIamLogin(properties: ClientProperties): (host: string) => PeerLogin {
  for (const name of ["sasl.client.callback.handler.class", "sasl.login.callback.handler.class"]) {
    if (properties.string(name) && !isMskIamHandler(name, properties.string(name))) throw needsJava(name);
  }
  const jaas = properties.string("sasl.jaas.config");
  const options = jaas === undefined ? undefined : parseJaas(jaas).options;
  const identity = { profile: options?.get("awsProfileName"), roleArn: options?.get("awsRoleArn") };
  return (host) => ({ mechanism: "OAUTHBEARER", exchange: mskIamExchange(host, identity) });
}

function tokenSettings(
  properties: ClientProperties,
  options: ReadonlyMap<string, string>,
): ReturnType<typeof nodeTokenSettings> {
  try {
    return nodeTokenSettings({ originals: properties.texts }, NO_LISTENER, options);
  } catch (cause) {
    const message = (cause as Error).message.replaceAll(listenerPrefix(NO_LISTENER, "OAUTHBEARER"), "");
    throw new ClientError(message, { cause });
  }
}

function needsJava(name: string): ClientError {
  return new ClientError(
    `${name} names a Java class, which cannot be loaded here; remove it from the client properties.`,
  );
}
