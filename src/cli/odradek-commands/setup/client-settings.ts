/** An application's connection settings, as each client library spells them. */
import { MECHANISM, SCRAM_MODULE } from "./properties.ts";

/** The user and the password have no character that needs an escape. */
export interface ApplicationLogin {
  readonly servers: readonly string[];
  readonly user: string;
  readonly password: string;
  readonly usesTls: boolean;
  /** Whether clients need ca.pem, instead of their system's CAs. */
  readonly hasOwnCa: boolean;
}

export function clientSettings(login: ApplicationLogin): Record<"kafkajs" | "java" | "librdkafka", string> {
  const { servers, user, password, usesTls, hasOwnCa } = login;
  const common = [
    `bootstrap.servers=${servers.join(",")}`,
    `security.protocol=${usesTls ? "SASL_SSL" : "SASL_PLAINTEXT"}`,
    `sasl.mechanism=${MECHANISM}`,
  ];
  return {
    kafkajs: [
      "new Kafka({",
      `  brokers: [${servers.map((each) => JSON.stringify(each)).join(", ")}],`,
      `  ssl: ${hasOwnCa ? '{ ca: fs.readFileSync("ca.pem", "utf8") }' : usesTls},`,
      `  sasl: { mechanism: "${MECHANISM.toLowerCase()}", username: "${user}", password: "${password}" },`,
      "})",
    ].join("\n"),
    java: [
      ...common,
      `sasl.jaas.config=${SCRAM_MODULE} required username="${user}" password="${password}";`,
      ...(hasOwnCa ? ["ssl.truststore.type=PEM", "ssl.truststore.location=ca.pem"] : []),
    ].join("\n"),
    librdkafka: [
      ...common,
      `sasl.username=${user}`,
      `sasl.password=${password}`,
      ...(hasOwnCa ? ["ssl.ca.location=ca.pem"] : []),
    ].join("\n"),
  };
}
