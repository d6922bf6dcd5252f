/** kafka-client-metrics: the subscriptions that make clients push their metrics (KIP-714). */
import { randomUuid } from "../../../base/uuid.ts";
import { alterConfigs, type ConfigEntry, describeConfigs, listConfigResources } from "../../client/admin/configs.ts";
import type { Client } from "../../client/client.ts";
import type { ToolContext } from "../frame/context.ts";
import { CommandFailed, connectionOptions, ToolError, tool } from "../frame/tool.ts";
import { inNameOrder } from "./common/java.ts";

const change = { onlyWith: ["alter"] } as const;

export const command = tool({
  options: {
    ...connectionOptions,
    alter: { help: "Create or change a subscription." },
    delete: { needs: ["name"], help: "Delete a subscription." },
    describe: { help: "Show the configs of subscriptions." },
    list: { conflicts: ["name"], help: "List the subscriptions." },
    name: { value: "name", help: "The subscription." },
    "generate-name": { ...change, conflicts: ["name"], help: "Use a random name." },
    interval: { ...change, value: "ms", help: "How often clients push. Empty resets it." },
    match: { ...change, value: "key=regex,...", repeatable: true, help: "Select clients, as in client_id=app.*" },
    metrics: { ...change, value: "prefix,...", repeatable: true, help: "Prefixes of metric names, or *." },
  },
  actions: ["alter", "delete", "describe", "list"],
  scriptFailure: ({ message }) => ({ text: `Error while executing client metrics command : ${message}`, exitCode: 1 }),
  async run(options, context) {
    const { interval, match, metrics } = options;
    if (options.alter && options.name === undefined && !options["generate-name"]) {
      throw new ToolError("--alter needs --name or --generate-name.");
    }
    if (options.alter && !context.isScript && interval === undefined && match.length + metrics.length === 0) {
      throw new ToolError("--alter needs --interval, --match or --metrics.");
    }
    if (!/^([+-]?\d+)?$/.test(interval ?? "")) throw new ToolError("--interval must be an integer, or empty.");
    const client = await context.connect(options);
    if (options.list) return context.print((await listConfigResources(client, "clientMetrics")).join("\n"));
    if (options.describe) return describe(client, options.name, context);
    const name = options.name ?? randomUuid(client.ports.random);
    if (options.delete && !context.isScript && !(await listConfigResources(client, "clientMetrics")).includes(name)) {
      throw new CommandFailed(`There is no subscription ${name}.`);
    }
    const given = { "interval.ms": interval === undefined ? [] : [interval], match, metrics };
    const changes = options.delete
      ? (await configsOf(client, name)).map((entry) => [entry.name, null] as const)
      : Object.entries(given)
          .filter(([, values]) => values.length > 0)
          .map(([key, values]) => [key, values.join(",") || null] as const);
    await alterConfigs(client, "clientMetrics", name, changes);
    context.print(`${options.delete ? "Deleted" : "Altered"} client metrics config for ${name}.`);
  },
});

async function configsOf(client: Client, name: string): Promise<ConfigEntry[]> {
  const entries = (await describeConfigs(client, "clientMetrics", [name])).get(name) ?? [];
  return inNameOrder(entries, (entry) => entry.name);
}

async function describe(client: Client, wanted: string | undefined, context: ToolContext): Promise<number> {
  const names = await listConfigResources(client, "clientMetrics");
  if (wanted !== undefined && !names.includes(wanted)) {
    context.print(`The client metric resource ${wanted} doesn't exist and doesn't have dynamic config.`);
    return context.partialFailure(true);
  }
  for (const name of wanted === undefined ? names : [wanted]) {
    context.print(`Client metrics configs for ${name} are:`);
    for (const entry of await configsOf(client, name)) context.print(`  ${entry.name}=${entry.value}`);
  }
  return 0;
}
