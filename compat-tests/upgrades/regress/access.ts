/** How each kind of client reaches a cluster: with nothing but an address, or with TLS and a password. */
import { readFileSync } from "node:fs";

export interface Credentials {
  readonly caFile: string;
  readonly username: string;
  readonly password: string;
}

export interface ClusterAccess {
  /** For Java's clients and Odradek's. */
  readonly properties: Readonly<Record<string, string>>;
  /** Each as NAME=VALUE. */
  readonly librdkafka: readonly string[];
  readonly kcatFlags: readonly string[];
  readonly kafkajs: object;
  /** For a request to the schema registry. */
  readonly http: { readonly headers: Record<string, string>; readonly tls?: { readonly ca: string } };
}

export const OPEN_ACCESS: ClusterAccess = {
  properties: {},
  librdkafka: [],
  kcatFlags: [],
  kafkajs: {},
  http: { headers: {} },
};

export function accessOf({ caFile, username, password }: Credentials): ClusterAccess {
  const ca = readFileSync(caFile, "utf8");
  const loginModule = "org.apache.kafka.common.security.scram.ScramLoginModule";
  const common = { "security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512" };
  const librdkafka = asArguments({
    ...common,
    "ssl.ca.location": caFile,
    "sasl.username": username,
    "sasl.password": password,
  });
  return {
    properties: {
      ...common,
      "ssl.truststore.type": "PEM",
      // On one line, so that it fits into a properties file.
      "ssl.truststore.certificates": ca.replaceAll("\n", " "),
      "sasl.jaas.config": `${loginModule} required username="${username}" password="${password}";`,
    },
    librdkafka,
    kcatFlags: librdkafka.flatMap((setting) => ["-X", setting]),
    kafkajs: { ssl: { ca }, sasl: { mechanism: "scram-sha-512", username, password } },
    http: { headers: { authorization: `Basic ${btoa(`${username}:${password}`)}` }, tls: { ca } },
  };
}

export function asArguments(settings: Readonly<Record<string, string>>): string[] {
  return Object.entries(settings).map(([name, value]) => `${name}=${value}`);
}
