/** What Apache Kafka does with ACLs for groups, as the controller of a broker of ours. */
import { expect, test } from "bun:test";
import { errorName } from "../../../protocol/errors.ts";
import { CreateTopics } from "../../../protocol/generated/create-topics.ts";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { Client } from "../../../src/client/client.ts";
import { ClientProperties } from "../../../src/client/properties.ts";
import { lineLogger } from "../../../src/common/runtime/logger.ts";
import { machinePorts } from "../../../src/common/runtime/ports.ts";
import { startCluster } from "../../../tests/harness/cluster.ts";
import { apacheAvailable, temporary } from "../../../tests/harness/place.ts";
import { freePorts } from "../../../tests/harness/ports.ts";
import { until } from "../../../tests/harness/wait.ts";
import { tokenIssuer } from "../../../tests/integration/http/tokens.ts";

test.skipIf(!apacheAvailable())("Apache stores them, matches no client with them, and our broker says so", async () => {
  const folder = temporary("groups");
  const issuer = await tokenIssuer(folder.path);
  const [port] = await freePorts(1);
  const { "super.users": _, "authorizer.class.name": authorizer, ...sasl } = issuer.settings;
  const cluster = await startCluster({
    kind: "apache",
    kinds: ["apache", "odradek"],
    nodes: { controllers: 1, brokers: 1 },
    moreListeners: ["", `CLIENT://localhost:${port}`],
    settings: { "authorizer.class.name": authorizer, "super.users": "User:ANONYMOUS" },
    own: [
      {},
      { ...sasl, "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CLIENT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT" },
    ],
  });
  const login = await issuer.login({ sub: "olga", groups: ["ops"] });
  const client = await Client.create({
    ports: machinePorts((clock) => lineLogger("error", clock, () => {})),
    properties: new ClientProperties(new Map(Object.entries({ "bootstrap.servers": `localhost:${port}`, ...login }))),
    readFile: () => null,
  });
  try {
    for (const acl of [
      "--allow-principal Group:ops --topic by-group",
      "--allow-principal User:olga --deny-principal Group:ops --topic by-user",
      "--allow-principal User:olga --member-of ops",
    ]) {
      const args = ["--bootstrap-server", cluster.bootstrap, "--add", ...acl.split(" ")];
      expect(await runCommand("acls", args)).toMatchObject({ exitCode: 0 });
    }
    const topics = ["by-group", "by-user"].map((name) => ({
      name,
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: [],
    }));
    const response = await client.sendToAny(CreateTopics, { topics, timeoutMs: 30_000, validateOnly: false });
    expect(Object.fromEntries(response.topics.map(({ name, errorCode }) => [name, errorName(errorCode)]))).toEqual({
      "by-group": "TOPIC_AUTHORIZATION_FAILED",
      "by-user": "NONE",
    });
    cluster.expectErrors(/does not enforce the DENY ACLs for groups/);
    await until(() => cluster.brokers[0].output.includes("Node 1 does not enforce the DENY ACLs for groups"));
  } finally {
    client.close();
    await cluster.dispose();
    folder.remove();
  }
});
