/** The logins of `odradek/client`, on one listener that needs a client certificate and SASL. */
import { afterAll, beforeAll, expect, mock, test } from "bun:test";
import { pbkdf2Sync } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:tls";
import { AlterUserScramCredentials } from "../../../protocol/generated/alter-user-scram-credentials.ts";
import { platformPorts } from "../../../src/client/api/platform.ts";
import { prepareClientSettings } from "../../../src/client/check-properties.ts";
import { Client } from "../../../src/client/client.ts";
import { ClientProperties } from "../../../src/client/properties.ts";
import { nodeNet } from "../../../src/common/runtime/net/node-net.ts";
import { Authority } from "../../../src/common/security/testing/certificates.ts";
import { Kafka } from "../../../src/lib/client.ts";
import { linkClient } from "../../../tools/link-client.ts";
import { type Broker, startOdradek } from "../../harness/brokers.ts";
import { clientSecret, IdentityProvider, issuer } from "../../harness/identity-provider.ts";
import { temporary } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";

const security = "org.apache.kafka.common.security";
const provider = new IdentityProvider();
const authority = new Authority();
const own = authority.issue({ subject: [{ shortName: "CN", value: "localhost" }], hosts: ["localhost"] });
const ssl = { ca: authority.certificate, key: own.key, cert: own.certificate };
const plain = { mechanism: "plain", username: "n", password: "n" };
const place = temporary("client-logins");
const signed = [];
// It stands in for AWS's signer, whose tokens only MSK can check.
mock.module("aws-msk-iam-sasl-signer-js", () => {
  const generate = async (options) => signed.push(options) && { token: provider.token() };
  return { generateAuthToken: generate, generateAuthTokenFromProfile: generate, generateAuthTokenFromRole: generate };
});
let broker: Broker;

const stores = {
  "ssl.keystore.type": "PEM",
  "ssl.keystore.location": `${place.path}/key.pem`,
  "ssl.truststore.type": "PEM",
  "ssl.truststore.location": `${place.path}/ca.pem`,
};

/** As the CLI, a mirror, Streams and Connect make theirs. */
function clientOf(properties: Record<string, string>): Promise<Client> {
  const all = new Map(
    Object.entries({
      "bootstrap.servers": broker.bootstrap,
      "security.protocol": "SASL_SSL",
      ...stores,
      ...properties,
    }),
  );
  const warnings = [];
  prepareClientSettings(all, { environment: {}, workingDirectory: "/" }, warnings);
  expect(warnings).toEqual([]);
  const ports = { ...platformPorts({ brokers: [] }), net: nodeNet };
  return Client.create({ ports, properties: new ClientProperties(all), readFile: (path) => readFileSync(path) });
}

beforeAll(async () => {
  writeFileSync(stores["ssl.keystore.location"], own.key + own.certificate);
  writeFileSync(stores["ssl.truststore.location"], authority.certificate);
  const jaas = `${security}.plain.PlainLoginModule required username="n" password="n"`;
  const listener = {
    "ssl.client.auth": "required",
    "plain.sasl.jaas.config": `${jaas} user_n="n";`,
    "scram-sha-512.sasl.jaas.config": `${security}.scram.ScramLoginModule required;`,
    "oauthbearer.sasl.jaas.config": `${security}.oauthbearer.OAuthBearerLoginModule required;`,
    "oauthbearer.sasl.server.callback.handler.class": `${security}.oauthbearer.OAuthBearerValidatorCallbackHandler`,
    "oauthbearer.sasl.oauthbearer.jwks.endpoint.url": provider.keysUrl,
  };
  broker = await startOdradek({
    settings: {
      "listener.security.protocol.map": "PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT",
      "inter.broker.listener.name": "PLAINTEXT",
      "sasl.enabled.mechanisms": "OAUTHBEARER,PLAIN,SCRAM-SHA-512",
      "sasl.mechanism.inter.broker.protocol": "PLAIN",
      "sasl.oauthbearer.expected.audience": "kafka",
      "sasl.oauthbearer.expected.issuer": issuer,
      ...stores,
      ...Object.fromEntries(
        Object.entries(listener).map(([name, value]) => [`listener.name.plaintext.${name}`, value]),
      ),
    },
  });
  const client = await clientOf({ "sasl.mechanism": "PLAIN", "sasl.jaas.config": `${jaas};` });
  const salt = Buffer.from("salt");
  const saltedPassword = pbkdf2Sync("secret", salt, 4096, 64, "sha512");
  const upsertions = [{ name: "sam", mechanism: 2, iterations: 4096, salt, saltedPassword }];
  await client.retry(() => client.sendToAny(AlterUserScramCredentials, { deletions: [], upsertions }));
  client.close();
});

afterAll(async () => {
  await Promise.all([broker?.dispose(), provider.stop()]);
  place.remove();
});

async function outcome(config): Promise<string> {
  await using admin = new Kafka({
    brokers: [broker.bootstrap],
    ssl,
    logLevel: 0,
    authenticationTimeout: 60_000,
    ...config,
  }).admin();
  return await admin.connect().then(
    () => "connected",
    ({ name, message }) => `${name}: ${message}`,
  );
}

const framed = (text: string) => Buffer.concat([Buffer.of(0, 0, 0, text.length), Buffer.from(text)]);
const customPlain = ({ saslAuthenticate }) => ({
  async authenticate() {
    const response = { decode: (raw) => raw, parse: (raw) => raw.toString("hex") };
    expect(await saslAuthenticate({ request: { encode: () => framed("\0n\0n") }, response })).toBe("00000000");
  },
});

test.each([
  ["PLAIN", plain],
  [
    "a token from a function",
    {
      mechanism: "oauthbearer",
      oauthBearerProvider: async () => ({ value: provider.token(), extensions: { a: "b" } }),
    },
  ],
  [
    "client credentials",
    {
      mechanism: "oauthbearer",
      tokenEndpoint: provider.tokenUrl,
      clientId: "alice",
      clientSecret,
      extensions: { a: "b" },
    },
  ],
  ["a mechanism of the application's", { mechanism: "plain", authenticationProvider: customPlain }],
])("%s", async (_, sasl) => expect(await outcome({ sasl })).toBe("connected"));

test("a consumer waits for a token provider that fails, unless its error is not retriable", async () => {
  let failure: Error | null = null;
  let failureCount = 0;
  const oauthBearerProvider = async () => {
    if (failure === null) return { value: provider.token() };
    failureCount++;
    throw failure;
  };
  const sasl = { mechanism: "oauthbearer", oauthBearerProvider };
  const kafka = new Kafka({ brokers: [broker.bootstrap], ssl, sasl, logLevel: 0, authenticationTimeout: 60_000 });
  await using producer = kafka.producer({ retry: { retries: 30 } });
  await using consumer = kafka.consumer({ groupId: "tokens", retry: { retries: 1 } });
  const seen: string[] = [];
  consumer.on(consumer.events.CRASH, ({ payload }) => seen.push(payload.error.message));
  await producer.connect();
  await producer.send({ topic: "tokens", messages: [{ value: "m" }] });
  await consumer.subscribe({ topics: ["tokens"], fromBeginning: true });
  // The group's coordinator and the fetches need connections of their own.
  failure = new TypeError("fetch failed");
  const running = consumer.run({ eachMessage: ({ message }) => void seen.push(`${message.value}`) });
  await until(() => failureCount >= 6 || seen.length > 0);
  failure = null;
  await running;
  await until(() => seen.length > 0);
  expect(seen).toEqual(["m"]);
  failure = Object.assign(new Error("no such client"), { retriable: false });
  expect(await outcome({ sasl })).toStartWith("KafkaJSSASLAuthenticationError");
}, 120_000);

test("a consumer waits for a token provider that never responds", async () => {
  let hangsLeft = 0;
  const oauthBearerProvider = async () => (hangsLeft-- > 0 ? new Promise(() => {}) : { value: provider.token() });
  const sasl = { mechanism: "oauthbearer", oauthBearerProvider };
  const kafka = new Kafka({ brokers: [broker.bootstrap], ssl, sasl, logLevel: 0, authenticationTimeout: 1_000 });
  await using consumer = kafka.consumer({ groupId: "silent", retry: { retries: 0 } });
  const events: string[] = [];
  for (const name of ["CRASH", "GROUP_JOIN"]) consumer.on(consumer.events[name], () => events.push(name));
  hangsLeft = 1;
  await consumer.run({ eachMessage: () => {} });
  expect([hangsLeft < 0, events]).toEqual([true, ["GROUP_JOIN"]]);
}, 120_000);

test("a token endpoint is asked again if it is unavailable, and not if it rejects the secret", async () => {
  let status = 503;
  using endpoint = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("", { status }) });
  const sasl = { mechanism: "oauthbearer", tokenEndpoint: `${endpoint.url}`, clientId: "alice", clientSecret };
  expect(await outcome({ sasl, retry: { retries: 1 } })).toMatch(/^KafkaJSNumberOfRetriesExceeded.*503/);
  status = 401;
  expect(await outcome({ sasl })).toMatch(/^KafkaJSSASLAuthenticationError.*401/);
});

test("SCRAM, with the right password only", async () => {
  const sasl = { mechanism: "scram-sha-512", username: "sam", password: "secret" };
  await until(async () => (await outcome({ sasl })) === "connected");
  expect(await outcome({ sasl: { ...sasl, password: "wrong" } })).toStartWith("KafkaJSSASLAuthenticationError");
});

test("a server that is not trusted, and a missing client certificate, are errors", async () => {
  const retry = { retries: 0 };
  expect(await outcome({ sasl: plain, ssl: true, retry })).toContain("SSL handshake failed");
  expect(await outcome({ sasl: plain, ssl: { ca: ssl.ca }, retry })).toContain("Cannot connect");
});

test("a socket factory gets the TLS options", async () => {
  const socketFactory = mock(({ host, port, ssl, onConnect }) => connect({ host, port, ...ssl }, onConnect));
  expect(await outcome({ sasl: plain, socketFactory })).toBe("connected");
  expect(socketFactory).toHaveBeenCalled();
});

test("MSK IAM presents the signer's token, from the option and from Java's properties", async () => {
  expect(await outcome({ sasl: { mechanism: "aws-msk-iam", region: "eu-west-1", profile: "p" } })).toBe("connected");
  process.env.AWS_REGION = "eu-north-1";
  const msk = "software.amazon.msk.auth.iam";
  for (const properties of [
    {
      "sasl.mechanism": "AWS_MSK_IAM",
      "sasl.jaas.config": `${msk}.IAMLoginModule required awsRoleArn="r";`,
      "sasl.client.callback.handler.class": `${msk}.IAMClientCallbackHandler`,
    },
    {
      "sasl.mechanism": "OAUTHBEARER",
      "sasl.jaas.config": `${security}.oauthbearer.OAuthBearerLoginModule required;`,
      "sasl.login.callback.handler.class": `${msk}.IAMOAuthBearerLoginCallbackHandler`,
    },
  ]) {
    const client = await clientOf(properties);
    expect((await client.metadata([])).brokers).toHaveLength(1);
    client.close();
  }
  expect(signed).toEqual([
    { region: "eu-west-1", awsProfileName: "p" },
    { region: "eu-north-1", awsRoleArn: "r" },
    { region: "eu-north-1" },
  ]);
});

test("under Node, the linked client logs in, and reads a message of many TLS records intact", async () => {
  const program = `const { Kafka } = require(${JSON.stringify(await linkClient(place.path))});
    const kafka = new Kafka(JSON.parse(process.argv[1]));
    const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: "node" })];
    const value = require("node:crypto").randomBytes(500_000);
    (async () => {
      await producer.connect();
      await producer.send({ topic: "node", messages: [{ value }] });
      await consumer.subscribe({ topics: ["node"], fromBeginning: true });
      console.log((await consumer.messages().next()).value.message.value.equals(value) ? "intact" : "changed");
      await Promise.all([producer.disconnect(), consumer.disconnect()]);
    })();`;
  const config = { brokers: [broker.bootstrap], ssl, sasl: plain, logLevel: 0, retry: { retries: 10 } };
  const env = { ...process.env, NODE_PATH: `${import.meta.dir}/../../../node_modules` };
  const child = Bun.spawn(["node", "-e", program, JSON.stringify(config)], { env, timeout: 100_000 });
  expect([await child.stdout.text(), await child.exited]).toEqual(["intact\n", 0]);
});
