/** Prints the API versions that each node supports. */
import { allMessages } from "../../../../protocol/generated/all-messages.ts";
import type { ApiVersion } from "../../../../protocol/generated/api-versions.ts";
import { apiVersionsOf, describeCluster } from "../../../client/admin/cluster.ts";
import type { Client } from "../../../client/client.ts";
import type { ToolContext } from "../../frame/context.ts";

const messages = new Map(allMessages.map((message) => [message.key, message]));

/** Returns the exit code. */
export async function printApiVersions(client: Client, asJson: boolean, context: ToolContext): Promise<number> {
  const nodes = (await describeCluster(client)).nodes.toSorted((left, right) => left.nodeId - right.nodeId);
  const brokers = await Promise.all(
    nodes.map(({ nodeId, host, port, rack = null }) =>
      apiVersionsOf(client, { host, port }).then(
        ({ apiKeys }) => ({ id: nodeId, host, port, rack, apis: apiKeys, error: null }),
        (failure) => ({ id: nodeId, host, port, rack, apis: [], error: (client.explain(failure) as Error).message }),
      ),
    ),
  );
  if (asJson) {
    const named = (api: ApiVersion) => ({ name: messages.get(api.apiKey)?.name ?? null, ...api });
    context.printJson(brokers.map((broker) => ({ ...broker, apis: broker.apis.map(named) })));
  } else {
    for (const { id, host, port, rack, apis, error } of brokers) {
      const detail = error === null ? `(\n\t${apiLines(apis).join(",\n\t")}\n)` : `ERROR: ${error}`;
      context.print(`${host}:${port} (id: ${id} rack: ${rack} isFenced: false) -> ${detail}`);
    }
  }
  return context.partialFailure(brokers.some(({ error }) => error !== null));
}

function apiLines(apis: readonly ApiVersion[]): string[] {
  const texts = new Map(
    allMessages.filter(({ listeners }) => listeners.includes("broker")).map(({ key }) => [key, "UNSUPPORTED"]),
  );
  for (const api of apis) texts.set(api.apiKey, versionsText(api));
  return [...texts]
    .sort(([left], [right]) => left - right)
    .map(([key, text]) => `${messages.get(key)?.name ?? "UNKNOWN"}(${key}): ${text}`);
}

function versionsText({ apiKey, minVersion, maxVersion }: ApiVersion): string {
  const range = minVersion === maxVersion ? `${minVersion}` : `${minVersion} to ${maxVersion}`;
  const ours = messages.get(apiKey)?.versions;
  if (ours === undefined) return range;
  if (ours[1] < minVersion) return `${range} [unusable: node too new]`;
  return maxVersion < ours[0]
    ? `${range} [unusable: node too old]`
    : `${range} [usable: ${Math.min(ours[1], maxVersion)}]`;
}
