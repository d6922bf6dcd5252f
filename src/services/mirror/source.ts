/**
 * The connection to a source cluster. Its properties are a cluster-wide broker setting of a name that no row has:
 * DescribeConfigs treats that as a password, here and in Apache Kafka. A long value continues in further settings.
 */

import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { MetadataResponse } from "../../../protocol/generated/metadata.ts";
import { configOf, type MetadataImage } from "../../broker/metadata/image.ts";
import { MIRROR_SOURCE_PREFIX } from "../../broker/metadata/state-topics.ts";
import { Client, type SocketClient } from "../../client/client.ts";
import { ClientError } from "../../client/errors.ts";
import { ClientProperties } from "../../client/properties.ts";
import { changeConfigs } from "../cluster-state/configs.ts";
import { type MirrorContext, published, toController } from "./context.ts";
import { literalSecretsWarning } from "./literal-secrets.ts";
import type { SourceConfig } from "./types.ts";
import { checkSource } from "./validate.ts";

/** What one setting can hold, in bytes. */
const PART_LENGTH = 32_767;
/** How long a replaced password file may go unnoticed. */
const RESOLVE_INTERVAL_MS = 5_000;

/** A mirror's name has no colon. */
const settingOf = (mirror: string, part = 0): string =>
  `${MIRROR_SOURCE_PREFIX}${mirror}${part === 0 ? "" : `:${part}`}`;

function storedParts(image: MetadataImage, mirror: string): string[] {
  const settings = configOf(image, configResourceTypes.broker, "");
  const parts: string[] = [];
  for (;;) {
    const part = settings.get(settingOf(mirror, parts.length));
    if (part === undefined) return parts;
    parts.push(part);
  }
}

const storedSource = (image: MetadataImage, mirror: string): string | null =>
  storedParts(image, mirror).join("") || null;

/** So that a part's length is its size, and no character is split. */
const asciiJson = (value: unknown): string =>
  JSON.stringify(value).replace(/[^ -~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);

/** Null removes the credentials. */
export async function storeSource(context: MirrorContext, mirror: string, source: SourceConfig | null): Promise<void> {
  const value = source === null ? null : asciiJson(source);
  if (storedSource(context.image(), mirror) === value) return;
  const count = Math.max(storedParts(context.image(), mirror).length, Math.ceil((value?.length ?? 0) / PART_LENGTH));
  const partAt = (n: number): string | null => value?.slice(n * PART_LENGTH, (n + 1) * PART_LENGTH) || null;
  // One more, so that a part that an earlier value has left behind cannot continue this one.
  const changes = Array.from({ length: count + 1 }, (_, n) => [settingOf(mirror, n), partAt(n)] as const);
  await changeConfigs(toController(context), "broker", "", changes);
  const warning = source && literalSecretsWarning(source);
  if (warning) context.ports.logger.warn(`Mirror ${mirror}: ${warning}`);
  await published(context, (image) => storedSource(image, mirror) === value);
}

/** @throws ClientError, ConfigError */
export async function connect(
  { ports, clusterId, config }: MirrorContext,
  { properties, files = {} }: SourceConfig,
): Promise<SocketClient> {
  const { settings, redact } = config.providers.resolve(new Map(Object.entries(properties)));
  const texts = new Map([
    ["client.id", `odradek-mirror-${clusterId}`],
    ["request.timeout.ms", "15000"],
    // Before Kafka 3.0 an OffsetFetch has one group, so many must share a round trip.
    ["max.in.flight.requests.per.connection", "200"],
    ...settings,
    // Every round repeats what failed, and a command waits for the round.
    ["default.api.timeout.ms", "3000"],
  ]);
  texts.delete("bootstrap.controllers");
  const readFile = (path: string): Uint8Array | null =>
    Object.hasOwn(files, path) ? Buffer.from(files[path] as string, "base64") : null;
  try {
    return await Client.create({ ports, properties: new ClientProperties(texts), readFile });
  } catch (cause) {
    const { message } = cause as Error;
    throw redact(message) === message ? cause : new ClientError(redact(message));
  }
}

/** One attempt. @throws INCONSISTENT_CLUSTER_ID if another cluster has taken the address */
export async function sourceMetadata(
  client: Client,
  clusterId: string,
  topics: readonly string[] | null,
): Promise<MetadataResponse> {
  const response = await client.metadata(topics);
  if (response.clusterId === clusterId) return response;
  const message = `The source's address now leads to cluster ${response.clusterId}, not to ${clusterId}.`;
  throw new KafkaError("INCONSISTENT_CLUSTER_ID", message);
}

/** @throws ClientError */
export function storedConfig(mirror: string, text: string | null): SourceConfig {
  try {
    const source: SourceConfig = JSON.parse(text ?? "");
    // AlterConfigs on the cluster can write this setting without a mirror command.
    checkSource(source, "source");
    return source;
  } catch {
    // The parser's message would quote the credentials.
  }
  const fix = `odradek mirror alter ${mirror} --source-config FILE`;
  throw new ClientError(`The setting ${settingOf(mirror)} was removed or changed; restore it with ${fix}.`);
}

/** A client that is replaced when the stored properties change, or what their config providers return. */
export class SourceConnection {
  readonly #context: MirrorContext;
  readonly #mirror: string;
  #current: { readonly text: string; readonly resolved: string; readonly client: SocketClient } | null = null;
  #resolvedAtMs = -Infinity;

  constructor(context: MirrorContext, mirror: string) {
    this.#context = context;
    this.#mirror = mirror;
  }

  /** One call at a time. */
  async client(): Promise<SocketClient> {
    const text = storedSource(this.#context.image(), this.#mirror);
    const { config, ports } = this.#context;
    const current = this.#current?.text === text ? this.#current : null;
    if (current !== null && ports.clock.ticksMs() < this.#resolvedAtMs + RESOLVE_INTERVAL_MS) return current.client;
    if (current === null) this.close();
    const source = storedConfig(this.#mirror, text);
    const resolved = JSON.stringify([...config.providers.resolve(new Map(Object.entries(source.properties))).settings]);
    this.#resolvedAtMs = ports.clock.ticksMs();
    if (current?.resolved === resolved) return current.client;
    this.close();
    const client = await connect(this.#context, source);
    if (this.#context.client.isClosed) client.close();
    this.#current = { text: text as string, resolved, client };
    return client;
  }

  /** Fails the pending requests. The next `client` connects again. */
  close(): void {
    this.#current?.client.close();
    this.#current = null;
  }
}
