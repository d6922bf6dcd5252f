// How the programs reach Kafka, the schema registry and the databases. Each logs in as a user of its own.
import dns from "node:dns";
import { readFileSync } from "node:fs";
import { Kafka } from "odradek/client";
import pg from "pg";
import { bootstrap, caFile, httpUrl, passwordOf, postgres } from "../settings.mjs";

// Stands in for a wildcard DNS record, because not every system resolves the names under .localhost.
const { lookup } = dns;
dns.lookup = (host, ...rest) => lookup(host.endsWith(".kafka.localhost") ? "127.0.0.1" : host, ...rest);

const ca = readFileSync(caFile, "utf8");

export const kafkaAs = (username) =>
  new Kafka({
    brokers: [bootstrap],
    clientId: username,
    ssl: { ca },
    sasl: { mechanism: "scram-sha-512", username, password: passwordOf(username) },
    retry: { retries: Infinity, maxRetryTime: 2_000 },
  });

/** The same for Streams, which takes Java's properties. */
export const propertiesAs = (user) => ({
  "bootstrap.servers": bootstrap,
  "security.protocol": "SASL_SSL",
  "ssl.truststore.type": "PEM",
  "ssl.truststore.location": caFile,
  "sasl.mechanism": "SCRAM-SHA-512",
  "sasl.jaas.config": `org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="${passwordOf(user)}";`,
});

export const registryAs = (user) => ({ url: httpUrl, userInfo: `${user}:${passwordOf(user)}`, tls: { ca } });

/** A pool replaces the connections that a restart of PostgreSQL has closed. */
export const openDatabase = (name) =>
  new pg.Pool(postgres(name, name)).on("error", (error) => console.warn(`PostgreSQL: ${error.message}`));

export function onShutdown(close) {
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, close);
}
