/** `odradek users refresh` and `print`: a user's file with the cluster's present addresses, or in another form. */
import { KafkaError } from "../../../../protocol/errors.ts";
import { describeCluster } from "../../../client/admin/cluster.ts";
import { formatAddress } from "../../../client/errors.ts";
import { PREFIX_SETTING } from "../../../common/config/client-file.ts";
import { formatProperties } from "../../../common/files/properties.ts";
import type { ConnectionValues, ToolContext } from "../../frame/context.ts";
import { connectionOptions, jsonOption, ToolError, tool } from "../../frame/tool.ts";
import { type ApplicationLogin, clientSettings } from "./client-settings.ts";
import { clientEndpoint, writeAround } from "./logins.ts";

const CA = "ssl.truststore.certificates";
const REGISTRY_URL = "schema.registry.url";

interface UserFile {
  readonly path: string;
  readonly settings: ReadonlyMap<string, string>;
  readonly login: ApplicationLogin;
}

function readUserFile(context: ToolContext): UserFile {
  const [path, other] = context.operands;
  if (path === undefined || other !== undefined) throw new ToolError("Name one file of odradek users add --output.");
  const settings = context.readProperties(path);
  const listOf = (name: string): string[] => settings.get(name)?.split(/\s*,\s*/) ?? [];
  const [, user, password] =
    /username="([\w.@-]+)"\s+password="([^"\\\s]+)"/.exec(settings.get("sasl.jaas.config") ?? "") ?? [];
  if (user === undefined || password === undefined || !settings.has("bootstrap.servers")) {
    throw new ToolError(
      `${path} is not a file of odradek users: it has no bootstrap.servers, or no user with a password.`,
    );
  }
  const login = {
    user,
    password,
    mechanism: settings.get("sasl.mechanism") ?? "",
    prefix: settings.get(PREFIX_SETTING),
    servers: listOf("bootstrap.servers"),
    registryUrls: listOf(REGISTRY_URL),
    usesTls: /SSL$/i.test(settings.get("security.protocol") ?? ""),
    hasOwnCa: settings.has(CA) || settings.has("ssl.truststore.location"),
    ca: settings.get(CA) ?? null,
  };
  return { path, settings, login };
}

export const refresh = tool({
  summary: "Write the cluster's present addresses and CA into a user's file. The password stays.",
  operands: "FILE",
  options: { ...connectionOptions, ...jsonOption() },
  async run(options, context) {
    const file = readUserFile(context);
    const { servers, registryUrls, ca } = await presentEndpoint(file, options, context);
    const settings = new Map(file.settings).set("bootstrap.servers", servers.join(","));
    if (registryUrls.length > 0) settings.set(REGISTRY_URL, registryUrls.join(","));
    for (const name of [CA, `schema.registry.${CA}`]) if (ca !== null && settings.has(name)) settings.set(name, ca);
    // The file may be of another cluster than the one that this command has reached.
    const client = await context.connect({}, { overrides: settings });
    await writeAround(context.path(file.path), formatProperties([...settings]), async () => {
      await client.retry(() => client.metadata([]));
    });
    if (options.json) return context.printJson({ user: file.login.user, servers, file: file.path });
    context.print(
      `Wrote ${file.path} again, with ${servers.join(", ")}. The password of ${file.login.user} is the same.`,
    );
  },
});

/** An administrator sees all nodes and the CA. With only the file itself, the command sees the brokers that run. */
async function presentEndpoint(
  { path, login }: UserFile,
  connection: ConnectionValues,
  context: ToolContext,
): Promise<Pick<ApplicationLogin, "servers" | "registryUrls" | "ca">> {
  context.connection = { ...connection, "command-config": connection["command-config"] ?? path };
  const client = await context.connect(context.connection);
  try {
    return await clientEndpoint(client, context);
  } catch (failure) {
    if (!(failure instanceof KafkaError && failure.error === "CLUSTER_AUTHORIZATION_FAILED")) throw failure;
  }
  const { nodes } = await describeCluster(client);
  const [earlier] = login.registryUrls.map((each) => URL.parse(each));
  // Only a registry that runs on the brokers' machines grows with them.
  const isOnBrokers = login.servers.some((each) => each.replace(/:\d+$/, "") === earlier?.hostname);
  // Only an administrator can ask a node for its HTTP port, so a host keeps the ports that the file has.
  const urls = nodes.flatMap(({ host }) => {
    const guess = `${earlier?.protocol}//${formatAddress({ host, port: Number(earlier?.port) })}`;
    const known = login.registryUrls.filter((each) => URL.parse(each)?.hostname === URL.parse(guess)?.hostname);
    return known.length > 0 ? known : guess;
  });
  return {
    servers: nodes.map(formatAddress),
    registryUrls: isOnBrokers && earlier?.port ? [...new Set(urls)] : [],
    ca: null,
  };
}

const formats = {
  spring: springSettings,
  kubernetes: kubernetesSecret,
  kafkajs: ({ login }: UserFile): string => clientSettings(login).kafkajs,
  librdkafka: ({ login }: UserFile): string => clientSettings(login).librdkafka,
} as const;

export const print = tool({
  summary: "Print a user's file, with its password, for Spring Boot, as a Kubernetes Secret, or for another client.",
  operands: "FILE",
  options: {
    format: {
      value: "name",
      required: true,
      choices: Object.keys(formats) as (keyof typeof formats)[],
      help: "The form.",
    },
  },
  async run({ format }, context) {
    context.print((await formats[format](readUserFile(context))).trimEnd());
  },
});

/** For `application.properties`. Spring passes what is under `spring.kafka.properties` to every client and serializer. */
function springSettings({ settings }: UserFile): string {
  const nameOf = (name: string): string =>
    name === "bootstrap.servers" ? "spring.kafka.bootstrap-servers" : `spring.kafka.properties.${name}`;
  return formatProperties(
    [...settings].filter(([name]) => name !== PREFIX_SETTING).map(([name, value]) => [nameOf(name), value]),
  );
}

/** The whole file for a volume, and its parts for variables. The last three have Strimzi's names. */
async function kubernetesSecret({ settings, login }: UserFile): Promise<string> {
  const { stringify } = await import("yaml");
  const stringData = {
    "client.properties": formatProperties([...settings]),
    "bootstrap.servers": login.servers.join(","),
    "security.protocol": settings.get("security.protocol"),
    "sasl.mechanism": login.mechanism,
    username: login.user,
    password: login.password,
    "sasl.jaas.config": settings.get("sasl.jaas.config"),
    "ca.crt": login.ca ?? undefined,
  };
  const name = `kafka-${login.user}`
    .toLowerCase()
    .replace(/[^a-z\d]+/g, "-")
    .replace(/-$/, "");
  // Kubernetes reads YAML 1.1, in which a user such as `no` needs quotes.
  return stringify(
    { apiVersion: "v1", kind: "Secret", metadata: { name }, type: "Opaque", stringData },
    { version: "1.1", lineWidth: 0 },
  );
}
