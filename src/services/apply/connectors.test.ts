/** The requests that a plan sends to Connect workers, their order, and the passwords that it must not print. */
import { expect, test } from "bun:test";
import { HttpError } from "../../common/http/errors.ts";
import type { Workers } from "../http/connect/workers.ts";
import { exportConnectors, planConnectors } from "./connectors.ts";
import type { PlanOptions } from "./plan.ts";
import { runPlan } from "./reconcile.ts";
import { declare, linesOf, newPlan } from "./testing/plans.ts";

type Config = Record<string, string>;

/** The plugin defines `pin` as a password, and rejects the value `bad`. */
function workersWith(connectors: Record<string, { config?: Config; state?: string }>, failing?: RegExp) {
  const sent: string[] = [];
  const bodies: unknown[] = [];
  const call = async (method: string, path: string, body?: Config): Promise<unknown> => {
    if (failing?.test(path)) throw new HttpError(500, "UNKNOWN_SERVER_ERROR", `No: ${JSON.stringify(body)}`);
    if (method === "GET") {
      const entries = Object.entries(connectors).map(([name, { config, state = "RUNNING" }]) => [
        name,
        { info: { config: { name, "connector.class": "Sink", ...config } }, status: { connector: { state } } },
      ]);
      return Object.fromEntries(entries);
    }
    if (path === "/connector-plugins/Sink/config/validate") {
      const configs = ["pin", "topics"].map((name) => ({
        definition: { type: name === "pin" ? "PASSWORD" : "STRING" },
        value: { name, errors: body[name] === "bad" ? [`not with ${body.pin}`] : [] },
      }));
      return { configs };
    }
    sent.push(`${method} ${path}`);
    bodies.push(body);
    return null;
  };
  return { workers: { call } as unknown as Workers, sent, bodies };
}

async function planned(fake: ReturnType<typeof workersWith>, spec: object, options: Partial<PlanOptions> = {}) {
  const plan = newPlan(options);
  await planConnectors(fake.workers, declare(["KafkaConnector", "c", { class: "Sink", ...spec }]).KafkaConnector, plan);
  expect(fake.sent, "planning changes nothing").toEqual([]);
  return plan;
}

test.each<[string, object, string[]]>([
  ["RUNNING", {}, []],
  ["FAILED", {}, []],
  ["PAUSED", { pause: true }, []],
  ["STOPPED", { state: "stopped" }, []],
  ["RUNNING", { config: { a: "1" } }, ["config"]],
  ["PAUSED", { state: "paused", config: { a: "1" } }, ["config"]],
  ["RUNNING", { state: "paused" }, ["pause"]],
  ["STOPPED", {}, ["resume"]],
  ["RUNNING", { state: "stopped", config: { a: "1" } }, ["stop", "config"]],
  ["PAUSED", { config: { a: "1" } }, ["config", "resume"]],
])("a connector that is %s and declared as %j gets %j", async (state, spec, actions) => {
  const fake = workersWith({ c: { state } });
  const plan = await planned(fake, spec);
  await runPlan(plan, () => {});
  expect(fake.sent).toEqual(actions.map((action) => `PUT /connectors/c/${action}`));
  expect([plan.changes.length, plan.steps.length, plan.warnings]).toEqual([
    Math.sign(actions.length),
    Math.sign(actions.length),
    [],
  ]);
});

test.each([
  [{}, {}],
  [{ state: "stopped" }, { initial_state: "STOPPED" }],
])("a new connector %j is created in its state, and the scope's others are deleted", async (spec, initial) => {
  const fake = workersWith({ "old/1": {}, other: {} });
  const isPruned = (_: string, name: string): boolean => name.startsWith("old");
  const plan = await planned(
    fake,
    { ...spec, tasksMax: 2, version: "1.1", autoRestart: { enabled: true } },
    { isPruned },
  );
  await runPlan(plan, () => {});
  expect(fake.sent).toEqual(["POST /connectors", "DELETE /connectors/old%2F1"]);
  const config = { name: "c", "connector.class": "Sink", "tasks.max": "2", "connector.plugin.version": "1.1" };
  expect(fake.bodies[0]).toEqual({ name: "c", config, ...initial });
  expect(plan.changes.map(({ action }) => action)).toEqual(["create", "delete"]);
  expect(plan.warnings).toEqual([expect.stringContaining("autoRestart")]);
});

test("the differences hide passwords, and show placeholders", async () => {
  const fake = workersWith({ c: { config: { pin: "1234", gone: "x", topics: "a" } } });
  const config = {
    pin: "5678",
    topics: "b",
    "a.password": `\${env:A}`,
    "b.password": `x\${env:A}`,
    "c.password": `\${env:A}x`,
  };
  expect(linesOf(await planned(fake, { config, state: "paused" }))[0].split(" | ")).toEqual([
    "update c",
    "~ pin: [hidden] -> [hidden]",
    "~ topics: a -> b",
    `+ a.password: \${env:A}`,
    "+ b.password: [hidden]",
    "+ c.password: [hidden]",
    "- gone",
    "~ state: running -> paused",
  ]);
});

const URL_WITH = (password: string): string => `jdbc:postgresql://db/a?password=${password}`;

test.each<[string, Config, Config, PlanOptions["passwords"], number, number]>([
  ["a hidden password is not compared", { pin: "[hidden]" }, { pin: "1" }, "compare", 0, 1],
  ["nor one inside a URL", { url: URL_WITH("[hidden]") }, { url: URL_WITH("a") }, "compare", 0, 1],
  [
    "the rest of that URL is",
    { url: URL_WITH("[hidden]") },
    { url: URL_WITH("a").replace("db/", "b/") },
    "compare",
    1,
    0,
  ],
  [
    "a URL is the same if the worker hides all after its password",
    { url: URL_WITH("[hidden]") },
    { url: URL_WITH("a&ssl=true") },
    "compare",
    0,
    1,
  ],
  ["a request for a snapshot is no drift", { "odradek.reread.request.t": "1" }, {}, "compare", 0, 0],
  ["--update-passwords sets it", { pin: "[hidden]" }, { pin: "1" }, "replace", 1, 0],
  ["another change sets it too", { pin: "[hidden]" }, { pin: "1", a: "1" }, "compare", 1, 0],
  ["a hidden password that the file lacks is removed", { pin: "[hidden]" }, {}, "compare", 1, 0],
  ["an exported mask stands for the password", { pin: "1" }, { pin: "[hidden]" }, "replace", 0, 0],
  ["also inside a URL", { url: URL_WITH("a") }, { url: URL_WITH("[hidden]") }, "compare", 0, 0],
])("%s", async (_, current, config, passwords, changes, uncompared) => {
  const plan = await planned(workersWith({ c: { config: current } }), { config }, { passwords });
  expect([plan.changes.length, plan.uncompared.length, plan.problems]).toEqual([changes, uncompared, []]);
});

test.each<[string, Config, RegExp | undefined, string]>([
  ["an exported mask is never sent", { pin: "[hidden]" }, undefined, "left out the password in pin"],
  ["the plugin's error is reported", { pin: "1234", topics: "bad" }, undefined, "topics: not with [hidden]."],
  ["so is a failure of the validation", { "a.password": "1234" }, /validate/, "Connector c: No:"],
])("%s, without the password", async (_, config, failing, problem) => {
  const plan = await planned(workersWith({}, failing), { config });
  expect(plan.problems).toEqual([expect.stringContaining(problem)]);
  expect([...plan.problems, ...linesOf(plan)].join()).not.toContain("1234");
});

test("a worker's rejection names the connector, without the password", async () => {
  const plan = await planned(workersWith({}, /^\/connectors$/), { config: { pin: "1234" } });
  await expect(runPlan(plan, () => {})).rejects.toThrow(/^Connector c: No: .*"pin":"\[hidden\]"/);
});

test.each([
  [undefined, "[hidden]", 2],
  [/validate/, "1234", 1],
])("an export is sorted, and leaves passwords out (failing: %p)", async (failing, pin, count) => {
  const config = { "tasks.max": "3", pin: "1234", "a.password": "x", "b.password": "" };
  const leftOut: string[] = [];
  const { workers } = workersWith({ b: { config, state: "PAUSED" }, a: {} }, failing);
  const exported = await exportConnectors(workers, (what) => leftOut.push(what));
  expect(JSON.stringify(exported.map(({ spec }) => spec))).toBe(
    JSON.stringify([
      { class: "Sink", config: {} },
      { class: "Sink", tasksMax: 3, state: "paused", config: { "a.password": "[hidden]", "b.password": "", pin } },
    ]),
  );
  expect([leftOut.length, leftOut[0]]).toEqual([count, "password in a.password of connector b"]);
});

test("a change keeps the requests for snapshots, and an export leaves them out", async () => {
  const fake = workersWith({ c: { config: { "odradek.reread.request.t": "1" } } });
  await runPlan(await planned(fake, { config: { a: "1" } }), () => {});
  expect(fake.bodies).toEqual([{ name: "c", "connector.class": "Sink", a: "1", "odradek.reread.request.t": "1" }]);
  expect((await exportConnectors(fake.workers, () => {}))[0].spec).toEqual({ class: "Sink", config: {} });
});
