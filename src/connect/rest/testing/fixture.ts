/** The REST API over a herder that only stores configs. */
import { ClientProperties } from "../../../client/properties.ts";
import { defineSink } from "../../api/connector.ts";
import { type Herder, HerderError } from "../../herder/herder.ts";
import { Plugins } from "../../plugins/plugins.ts";
import { secretNamesOf } from "../../worker/config/secrets.ts";
import { startRest } from "../server.ts";

const sink = defineSink({
  className: "example.Sink",
  settings: {
    target: { type: "string", doc: "A host." },
    port: { type: "int", doc: "Its port.", default: 1 },
    pin: { type: "password", doc: "A secret that its name does not reveal.", default: "default-pin" },
    rows: { type: "int", doc: "The size of a batch.", default: 1 },
  },
  start: () => ({ put() {} }),
});

const plugins = new Plugins();
plugins.add(sink.className, sink as never);
plugins.add("Sign", {
  type: "transformation",
  settings: { salt: { type: "password", doc: "" } },
  create: () => (record) => record,
});

const FAILED_TASK = {
  id: { connector: 'a"b', task: 0 },
  isFailed: true,
  progress: { metrics: {}, warning: null, lastError: null, lag: null },
};

const initialState = () => ({
  trace: "",
  offsets: [] as unknown[],
  level: "",
  logged: [] as string[],
  taskSettings: {},
  beforePatch() {},
});

export async function startFixture(settings: Record<string, string> = {}, environment = {}) {
  const configs = new Map<string, Record<string, string>>();
  const state = initialState();
  const connector = async (name: string) => {
    const config = configs.get(name);
    if (config === undefined) throw new HerderError("notFound", `Connector ${name} not found`);
    return { name, config, tasks: [], type: "sink" };
  };
  const store = async (name: string, config: Record<string, string>) => {
    if (config.rows === "0") throw new HerderError("invalid", `Rejected: ${JSON.stringify(config)}`);
    configs.set(name, { ...config, name });
    return connector(name);
  };
  const taskStatus = async () => ({ id: 0, state: "FAILED", worker_id: "w", version: null, trace: state.trace });
  const status = async (name: string) => ({ name, connector: await taskStatus(), tasks: [await taskStatus()] });
  const herder = {
    kafkaClusterId: "cluster",
    health: () => ({ status: "healthy", message: "" }),
    connectors: async () => [...configs.keys()],
    connector,
    tasks: async (name: string) => [
      { id: { connector: name, task: 0 }, config: { ...configs.get(name), ...state.taskSettings } },
    ],
    status,
    taskStatus,
    restart: status,
    create: store,
    put: async (name: string, config: Record<string, string>) => ({ created: false, info: await store(name, config) }),
    patch: async (name: string, changes: object, check: (config: object) => void) => {
      state.beforePatch();
      const merged = Object.entries({ ...configs.get(name), ...changes }).filter(([, value]) => value !== null);
      check(Object.fromEntries(merged));
      return store(name, Object.fromEntries(merged));
    },
    offsets: async () => state.offsets,
    alterOffsets: async (_: string, offsets: unknown[]) => {
      state.offsets = offsets;
      return "altered";
    },
  } as unknown as Herder;
  const rest = await startRest({
    herder,
    plugins,
    resolvedConfig: async (name) => ({ raw: (await connector(name)).config, redact: (text) => text }),
    worker: {
      taskHealth: () => [FAILED_TASK],
      secretNames: (config) => secretNamesOf(plugins, config),
      validate: async ({ config }) => ({
        className: sink.className,
        errors: [],
        settings: Object.entries(sink.settings).map(([name, setting]) => {
          return { name, setting, group: null, value: config[name] ?? null, errors: [`Invalid ${config[name]}`] };
        }),
      }),
    },
    properties: new ClientProperties(Object.entries({ listeners: "http://127.0.0.1:0", ...settings })),
    log: (_, message) => state.logged.push(message),
    logLevel: "info",
    setLogLevel: (level) => {
      state.level = level;
    },
    environment,
  });
  /** `line` is the method and the path. */
  const send = async (line: string, body?: unknown, headers: Record<string, string> = {}) => {
    const [method, path] = line.split(" ") as [string, string];
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const init = { method, body: text, headers: { "content-type": "application/json", ...headers } };
    const response = await fetch(`${rest.urls[0]}${path}`, init);
    return { status: response.status, text: await response.text() };
  };
  return { ...rest, configs, state, send, [Symbol.asyncDispose]: rest.close };
}
