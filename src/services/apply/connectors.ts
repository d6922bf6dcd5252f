/** KafkaConnector: plans the changes to a Connect cluster, and exports its connectors. */

import { addressIn, HIDDEN, hideInline, isSecretName, redactorOf } from "../../common/config/redaction.ts";
import { REREAD_REQUEST } from "../../common/config/reread-request.ts";
import { HttpError } from "../../common/http/errors.ts";
import type { Workers } from "../http/connect/workers.ts";
import type { Declared, Exported } from "./documents.ts";
import { ApplyFailed, changed, type Plan, sentence, singly } from "./plan.ts";

type Connector = Declared<"KafkaConnector">;
type Config = Readonly<Record<string, string>>;
type State = "running" | "paused" | "stopped";

interface Existing {
  readonly config: Config;
  readonly state: State;
}

interface Validation {
  readonly configs: readonly {
    readonly definition?: { readonly type: string } | null;
    readonly value?: { readonly name: string; readonly errors: readonly string[] } | null;
  }[];
}

const actions = { running: "resume", paused: "pause", stopped: "stop" } as const;
const pathOf = (name: string): string => `/connectors/${encodeURIComponent(name)}`;

async function listConnectors(workers: Workers): Promise<Map<string, Existing>> {
  type Expanded = { info?: { config: Config }; status?: { connector: { state: string } } };
  const all = await workers.call<Record<string, Expanded>>("GET", "/connectors?expand=status&expand=info");
  const entries = Object.entries(all).map(([name, { info, status }]): [string, Existing] => {
    const state = status?.connector.state.toLowerCase();
    return [name, { config: info?.config ?? {}, state: state === "paused" || state === "stopped" ? state : "running" }];
  });
  return new Map(entries.sort(([left], [right]) => (left < right ? -1 : 1)));
}

function validate(workers: Workers, config: Config): Promise<Validation> {
  const plugin = encodeURIComponent(config["connector.class"] ?? "");
  return workers.call("PUT", `/connector-plugins/${plugin}/config/validate`, config);
}

/** By the plugin's own definition, and by the name. */
function secretNamesOf(config: Config, validation: Validation | null): Set<string> {
  const declared = validation?.configs.filter(({ definition }) => definition?.type === "PASSWORD") ?? [];
  return new Set([...Object.keys(config).filter(isSecretName), ...declared.flatMap(({ value }) => value?.name ?? [])]);
}

/** A placeholder says where a secret is, and stays. */
function shown(value: string, isSecret: boolean): string {
  return isSecret && value !== "" && !/^\$\{[^}:]+:[^}]+\}$/.test(value) ? HIDDEN : hideInline(value);
}

const isRequest = ([key]: readonly [string, string]): boolean => key.startsWith(REREAD_REQUEST);

/** A source may not have begun the snapshots that it was asked for, so a new config keeps those requests. */
export const withRequestsOf = (current: Config, config: Config): Config => ({
  ...Object.fromEntries(Object.entries(current).filter(isRequest)),
  ...config,
});

export function configOf({ name, spec }: Connector): Config {
  return {
    ...spec.config,
    name,
    "connector.class": spec.class,
    ...(spec.tasksMax !== undefined && { "tasks.max": String(spec.tasksMax) }),
    ...(spec.version !== undefined && { "connector.plugin.version": spec.version }),
  };
}

export async function planConnectors(workers: Workers, connectors: readonly Connector[], plan: Plan): Promise<void> {
  const existing = await listConnectors(workers);
  for (const connector of connectors) {
    if (connector.spec.autoRestart?.enabled) plan.warnings.push("autoRestart has no effect: no operator runs here.");
    await planConnector(workers, connector, existing.get(connector.name), plan);
  }
  const pruned = [...existing.keys()].filter((name) => plan.options.isPruned("KafkaConnector", name));
  for (const name of pruned) plan.add({ action: "delete", kind: "KafkaConnector", name, details: [] });
  plan.addSteps("Deleting connectors", singly(pruned), ([name = ""]) => workers.call("DELETE", pathOf(name)));
}

async function planConnector(workers: Workers, connector: Connector, current: Existing | undefined, plan: Plan) {
  const { name, spec } = connector;
  const config = withRequestsOf(current?.config ?? {}, configOf(connector));
  const state = spec.state ?? (spec.pause ? "paused" : "running");
  const keys = differingKeys(name, config, current?.config ?? {}, plan);
  const secrets = keys.length === 0 ? new Set<string>() : await checkConfig(workers, connector, config, plan);
  const details = keys.map((key) => {
    const isSecret = secrets.has(key) || isSecretName(key);
    const [from, to] = [current?.config[key], config[key]].map((value) => value && shown(value, isSecret));
    // The old value of a setting that is gone may be a password of another class.
    return to === undefined ? `- ${key}` : changed(key, from, to);
  });
  if (state !== (current?.state ?? "running")) details.push(changed("state", current?.state, state));
  plan.add({ action: current === undefined ? "create" : "update", kind: "KafkaConnector", name, details });
  if (details.length === 0) return;
  plan.addSteps("Configuring connectors", [[name]], async () => {
    const setState = (): Promise<unknown> => workers.call("PUT", `${pathOf(name)}/${actions[state]}`);
    try {
      if (current === undefined) {
        const initial = state === "running" ? {} : { initial_state: state.toUpperCase() };
        await workers.call("POST", "/connectors", { name, config, ...initial });
        return;
      }
      // It runs neither with the old config after a resume, nor with the new one before a pause.
      if (state !== current.state && state !== "running") await setState();
      if (keys.length > 0) await workers.call("PUT", `${pathOf(name)}/config`, config);
      if (state !== current.state && state === "running") await setState();
    } catch (cause) {
      if (!(cause instanceof HttpError)) throw cause;
      throw new ApplyFailed(`Connector ${name}: ${sentence(hideInline(redactorOf(config, secrets)(cause.message)))}`);
    }
  });
}

/** Our workers hide passwords in responses, so these cannot be compared. */
function differingKeys(name: string, wanted: Config, current: Config, plan: Plan): string[] {
  const differing: string[] = [];
  let hasHidden = false;
  for (const key of new Set([...Object.keys(wanted), ...Object.keys(current)])) {
    const [from, to] = [current[key], wanted[key]];
    if (from === to || key === "name") continue;
    const isExportedMask = to?.includes(HIDDEN) && from !== undefined && (to === HIDDEN || to === hideInline(from));
    if (isExportedMask) continue;
    const isMasked =
      from?.includes(HIDDEN) && to !== undefined && [HIDDEN, hideInline(to), addressIn(to)].includes(from);
    if (isMasked && plan.options.passwords !== "replace") hasHidden = true;
    else differing.push(key);
  }
  if (hasHidden && differing.length === 0) plan.uncompared.push(`KafkaConnector ${name}`);
  return differing;
}

/** Resolves with the names of the secret settings: all of them, if the worker does not tell. */
async function checkConfig(workers: Workers, connector: Connector, config: Config, plan: Plan): Promise<Set<string>> {
  const refuse = (path: string[], reason: string, secrets: Iterable<string>): void => {
    const message = sentence(hideInline(redactorOf(config, secrets)(reason)));
    plan.problems.push(`${connector.at(...path)}: Connector ${connector.name}: ${message}`);
  };
  const hidden = Object.keys(config).find((key) => config[key]?.includes(HIDDEN));
  if (hidden !== undefined) {
    refuse(
      ["config", hidden],
      `The export left out the password in ${hidden}; put in a placeholder of the workers`,
      [],
    );
    return new Set(Object.keys(config));
  }
  try {
    const validation = await validate(workers, config);
    const secrets = secretNamesOf(config, validation);
    for (const { value } of validation.configs) {
      for (const error of value?.errors ?? [])
        refuse(["config", value?.name ?? ""], `${value?.name}: ${error}`, secrets);
    }
    return secrets;
  } catch (cause) {
    if (!(cause instanceof HttpError)) throw cause;
    refuse(["class"], cause.message, secretNamesOf(config, null));
    return new Set(Object.keys(config));
  }
}

export async function exportConnectors(workers: Workers, leaveOut: (what: string) => void): Promise<Exported[]> {
  const documents: Exported[] = [];
  for (const [name, { config, state }] of await listConnectors(workers)) {
    // Apache's workers hide nothing. Without the plugin, only the names tell what is secret.
    const validation = await validate(workers, { "connector.class": config["connector.class"] ?? "" }).catch(
      (cause) => {
        if (cause instanceof HttpError) return null;
        throw cause;
      },
    );
    const secrets = secretNamesOf(config, validation);
    const { name: _, "connector.class": plugin, "tasks.max": tasks, ...rest } = config;
    const settings = Object.keys(rest)
      .filter((key) => !key.startsWith(REREAD_REQUEST))
      .sort()
      .map((key) => [key, shown(rest[key] ?? "", secrets.has(key))] as const);
    for (const [key, value] of settings)
      if (value.includes(HIDDEN)) leaveOut(`password in ${key} of connector ${name}`);
    const spec = {
      class: plugin,
      tasksMax: tasks === undefined ? undefined : Number(tasks),
      state: state === "running" ? undefined : state,
      config: Object.fromEntries(settings),
    };
    documents.push({ kind: "KafkaConnector", metadata: { name }, spec });
  }
  return documents;
}
