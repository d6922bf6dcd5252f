/** Groups from tokens and from lists, on three nodes, so that a request also reaches the controller in an Envelope. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { errorName } from "../../../protocol/errors.ts";
import { BrokerRegistration } from "../../../protocol/generated/broker-registration.ts";
import { CreateTopics } from "../../../protocol/generated/create-topics.ts";
import { UnregisterBroker } from "../../../protocol/generated/unregister-broker.ts";
import { ownContext } from "../../../src/broker/metadata/controller/channel.ts";
import { supportedFeatures } from "../../../src/broker/metadata/features.ts";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { basic, startHttpCluster } from "../../harness/http.ts";
import { temporary } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";
import { tokenIssuer } from "./tokens.ts";

const folder = temporary("roles");
const admin = basic("admin");
let cluster = null;
let issuer = null;

async function acls(...args) {
  const server = `127.0.0.1:${cluster.nodes[0].listeners.broker[1].port}`;
  const result = await runCommand("acls", [...args.flatMap((text) => text.split(" ")), "--bootstrap-server", server]);
  await cluster.settled();
  return result;
}

beforeAll(async () => {
  issuer = await tokenIssuer(folder.path, ["sam"]);
  cluster = await startHttpCluster(3, { ...issuer.settings, "odradek.oauth.groups.claim": "realm.roles" });
  await until(() => cluster.nodes.every(({ services }) => services.image().controllers.size === 3));
  expect((await acls("--add --allow-principal Group:ops --preset operator --prefix team.")).exitCode).toBe(0);
});
afterAll(async () => {
  await cluster.stop();
  folder.remove();
  expect(cluster.errors).toEqual([]);
});

test("a token's groups count on the wire and over HTTP at every node, and a DENY wins", async () => {
  expect((await acls("--add --deny-principal Group:temps --topic * --operation Create")).exitCode).toBe(0);
  for (const [n, [groups, prefix, isAllowed]] of [
    [["ops"], "team.", true],
    [["ops"], "other.", false],
    [[], "team.", false],
    [["ops", "temps"], "team.", false],
  ].entries()) {
    const claims = { sub: "olga", realm: { roles: groups }, groups: ["temps"] };
    const client = await cluster.client(undefined, await issuer.login(claims));
    await client.metadata([]);
    for (const [index, call] of cluster.http.entries()) {
      const name = `${prefix}${n}-${index}`;
      const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
      const response = await client.send(index + 1, CreateTopics, { topics, timeoutMs: 30_000, validateOnly: false });
      const { status } = await call("POST /topics", { name: `${name}-http` }, await issuer.bearer(claims));
      expect([groups, errorName(response.topics[0].errorCode), status]).toEqual(
        isAllowed ? [groups, "NONE", 201] : [groups, "TOPIC_AUTHORIZATION_FAILED", 403],
      );
    }
  }
  await acls("--remove --force --deny-principal Group:temps --topic * --operation Create");
});

test("a list gives a password's user its groups, and the access check names the way", async () => {
  const create = async (name) => (await cluster.http[1]("POST /topics", { name }, basic("sam"))).status;
  const check = async (more = "") => {
    const question = `principal=User:sam&operation=CREATE&resourceType=TOPIC&resourceName=team.x${more}`;
    return (await cluster.http[2](`GET /acls/check?${question}`, undefined, admin)).body;
  };
  expect([await create("team.before"), (await check()).allowed]).toEqual([403, false]);
  expect((await check()).caveat).toContain("The groups of a token");
  expect(await check("&groups=a,ops")).toMatchObject({ allowed: true, membership: "token" });
  await acls("--add --allow-principal User:sam --member-of ops");
  expect(await create("team.member")).toBe(201);
  expect(await check()).toMatchObject({ allowed: true, acl: { principal: "Group:ops" }, membership: "list" });
  expect((await cluster.http[0]("GET /session", undefined, basic("sam"))).body.groups).toEqual(["Group:ops"]);
  await acls("--remove --force --allow-principal User:sam --member-of ops");
  expect(await create("team.after")).toBe(403);
});

test.each([
  ["--allow-principal Group:a --member-of ops", /is a membership/],
  ["--allow-principal User:sam --allow-host 10.0.0.1 --member-of ops", /is a membership/],
  ["--deny-principal User:sam --user-principal Group:ops", /is a membership/],
  ["--allow-principal User:sam --preset root", /viewer/],
  ["--allow-principal User:sam --preset viewer --topic t", /--topic/],
  ["--allow-principal User:sam --preset operator --prefix=", /must not be empty/],
])("--add %s is rejected", async (args, message) => {
  const { exitCode, stdout, stderr } = await acls("--add", args);
  expect([exitCode === 0, stdout + stderr]).toEqual([false, expect.stringMatching(message)]);
});

test("a preset over HTTP creates plain ACLs", async () => {
  const grant = { principal: "Group:readers", preset: "consumer", prefix: "team." };
  const { status, body } = await cluster.http[0]("POST /acls/preset", grant, admin);
  expect([status, body.acls.length]).toEqual([201, 8]);
  const listed = await cluster.http[0]("GET /acls?search=Group:readers", undefined, admin);
  expect(listed.body.items).toEqual(expect.arrayContaining(body.acls));
  const again = await cluster.http[0]("POST /acls/preset", grant, admin);
  expect([body.isChanged, again.body.isChanged]).toEqual([true, false]);
});

test("a DENY for a group and a broker that would ignore it exclude each other", async () => {
  const { services, clusterId } = cluster.nodes[0];
  const request = {
    brokerId: 9,
    clusterId,
    incarnationId: "q1Sh-9_ISia_zwGINzRvyQ",
    listeners: [{ name: "INTERNAL", host: "127.0.0.1", port: 1, securityProtocol: 0 }],
    features: [...supportedFeatures()].map(([name, { min, max }]) => ({
      name,
      minSupportedVersion: min,
      maxSupportedVersion: max,
    })),
    rack: null,
    isMigratingZkBroker: false,
    logDirs: ["r1Sh-9_ISia_zwGINzRvyQ"],
    previousBrokerEpoch: -1,
  };
  const register = () =>
    services.controller.send(BrokerRegistration, request, ownContext(4)).then(
      ({ errorCode }) => errorName(errorCode),
      ({ error }) => error,
    );
  const denial = "--deny-principal Group:temps --topic secret";
  await acls("--add", denial);
  expect(await register()).toBe("UNSUPPORTED_VERSION");
  await acls("--remove --force", denial);
  expect(await register()).toBe("NONE");
  const { stdout, stderr } = await acls("--add", denial);
  expect(stdout + stderr).toContain("Node 9 would not enforce a DENY for a group");
  await (await cluster.client("admin")).sendToAny(UnregisterBroker, { brokerId: 9 });
  expect((await acls("--add", denial)).exitCode).toBe(0);
});
