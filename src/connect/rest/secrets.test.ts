// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the variables of config providers have this form.
import { afterAll, beforeEach, expect, test } from "bun:test";
import { hideInline } from "./secrets.ts";
import { startFixture } from "./testing/fixture.ts";

const { send, configs, state, close } = await startFixture();
afterAll(close);

const stored = {
  "connector.class": "example.Sink",
  name: "a",
  target: "postgres://app:hunter1@db/shop",
  pin: "hunter2",
  query: "a=1&api_key=hunter7",
  "consumer.override.sasl.jaas.config": "Module required pw=hunter3;",
  "transforms.a.type": "Sign",
  "transforms.a.salt": "hunter4",
};
const shown = async () => JSON.parse((await send("GET /connectors/a/config")).text);
const validate = "PUT /connector-plugins/Sink/config/validate";

beforeEach(() => {
  configs.set("a", stored);
  state.beforePatch = () => {};
  state.taskSettings = {};
});

test.each([
  ["https://u:p@ss/word@h/x y", "https://u:[hidden]@h/x y"],
  ["jdbc:postgresql://h/d?user=u&password=p&ssl=true", "jdbc:postgresql://h/d?user=u&password=[hidden]&ssl=true"],
  ['Module required password="a b";', "Module required password=[hidden];"],
  ["https://h/?access_token=t", "https://h/?access_token=[hidden]"],
  ["redis://:p@h", "redis://:[hidden]@h"],
  ["http://h:80/?to=a@b", "http://h:80/?to=a@b"],
  ["https://u:${env:P}@h", "https://u:${env:P}@h"],
])("%s is shown as %s", (text, expected) => {
  expect(hideInline(text)).toBe(expected);
});

test("a URL with a password shows where it leads, unless it is declared a password", async () => {
  configs.set("a", { ...stored, pin: "https://h/hunter2?token=hunter2" });
  expect(await shown()).toMatchObject({ target: "postgres://[hidden]@db/shop", pin: "[hidden]" });
});

test("no response has a password", async () => {
  state.trace = "Login with hunter2 failed; hunter1 too, and http://u:hunter5@h";
  state.offsets = [{ partition: { url: "http://u:hunter6@h" }, offset: null }];
  const paths = [
    "?expand=info&expand=status",
    "/a",
    "/a/config",
    "/a/tasks",
    "/a/status",
    "/a/tasks/0/status",
    "/a/offsets",
  ];
  const responses = [
    ...(await Promise.all(paths.map((path) => send(`GET /connectors${path}`)))),
    await send("POST /connectors/a/restart?includeTasks=true"),
    await send("POST /connectors", { name: "a", config: stored }),
    await send("PUT /connectors/a/config", stored),
    await send("PATCH /connectors/a/config", { rows: 2 }),
    await send("PATCH /connectors/a/config", { rows: 0 }),
    await send(validate, await shown()),
    await send("GET /connector-plugins/Sink/config"),
  ];
  for (const { text } of responses) {
    expect(text).toContain("[hidden]");
    expect(text).not.toMatch(/hunter|default-pin/);
  }
  expect(await send("PUT /connectors/a/config", '{"pin": hunter2}')).toEqual({
    status: 400,
    text: expect.not.stringContaining("hunter"),
  });
});

test("a secret that a plugin has copied into a task's config is hidden", async () => {
  state.taskSettings = { login: "app/hunter2" };
  const [{ config }] = JSON.parse((await send("GET /connectors/a/tasks")).text);
  expect(config).toEqual({ ...(await shown()), login: "app/[hidden]" });
});

test("a very long secret is hidden too", async () => {
  const pin = "-".repeat(400_000);
  configs.set("a", { ...stored, pin });
  state.trace = `Rejected ${pin}.`;
  expect(JSON.parse((await send("GET /connectors/a/tasks/0/status")).text).trace).toBe("Rejected [hidden].");
});

test("a config that was read, edited and sent back keeps its secrets", async () => {
  const edits = { rows: "5", topics: "t", "tasks.max": "2", "table.include.list": "public.t" };
  expect((await send("PUT /connectors/a/config", { ...(await shown()), ...edits })).status).toBe(200);
  expect(configs.get("a")).toEqual({ ...stored, ...edits });
  expect((await send("PATCH /connectors/a/config", { pin: "[hidden]", rows: null })).status).toBe(200);
  expect(configs.get("a")).toEqual({ ...stored, ...edits, rows: undefined });
});

test.each([
  { target: "postgres://app:[hidden]@elsewhere/shop" },
  { target: "postgres://elsewhere" },
  { query: "a=2&api_key=[hidden]" },
  { port: "2" },
  { "connector.class": "other.Sink" },
  { "consumer.override.bootstrap.servers": "elsewhere:9092" },
  { "ssl.mode": "disable" },
  { undeclared: "elsewhere" },
  { "odradek.reread.request.t": `\${file:/secrets:pin}` },
  { "transforms.a.type": "Echo" },
  { topics: "[hidden]" },
  // Not even a correct guess passes.
  { pin: "hunter2" },
])("a stored secret is not kept through the change %j", async (change) => {
  const edited = { ...(await shown()), ...change };
  expect((await send("PUT /connectors/a/config", edited)).status).toBe(400);
  expect((await send("PATCH /connectors/a/config", change)).status).toBe(400);
  expect((await send(validate, edited)).status).toBe(400);
  expect(configs.get("a")).toEqual(stored);
});

test("a change of a column rule or of the key's columns keeps the secrets", async () => {
  const rules = {
    "column.mask.with.4.chars": "s.t.a",
    "odradek.checked.tables": "s.t:0a1b2c3d",
    "column.truncate.to.2.chars": "s.t.b",
    "message.key.columns": "s.t:c",
  };
  expect((await send("PATCH /connectors/a/config", rules)).status).toBe(200);
  expect(configs.get("a")).toEqual({ ...stored, ...rules });
});

test("a request for a reading keeps the secrets, whatever words its topic has", async () => {
  const request = { "odradek.reread.request.shop.public.authors": "1" };
  expect((await send("PATCH /connectors/a/config", request)).status).toBe(200);
  expect(configs.get("a")).toEqual({ ...stored, ...request });
});

test("removing a setting is a change too, and any change passes with the secrets", async () => {
  configs.set("a", { ...stored, "ssl.mode": "verify-full" });
  const { status, text } = await send("PUT /connectors/a/config", { ...(await shown()), "ssl.mode": undefined });
  expect([status, text]).toEqual([400, expect.stringMatching(/A change of ssl.mode .* value of target, pin, /)]);
  expect((await send("PATCH /connectors/a/config", { ...stored, port: "2" })).status).toBe(200);
});

test("a hidden value of one connector is not stored for another", async () => {
  const config = { ...(await shown()), name: "b" };
  expect((await send("POST /connectors", { name: "b", config })).status).toBe(400);
  expect((await send("PUT /connectors/b/config", config)).status).toBe(400);
  expect(configs.has("b")).toBe(false);
});

test("a PATCH that was checked against an older config is rejected", async () => {
  configs.set("a", { name: "a", target: "db" });
  state.beforePatch = () => configs.set("a", { name: "a", target: "db", pin: "hunter2" });
  expect((await send("PATCH /connectors/a/config", { target: "elsewhere" })).status).toBe(409);
  expect(configs.get("a")?.target).toBe("db");
});
