/** odradek users: makes an application's user with its ACLs, or a new password, and prints the clients' settings. */
import { grantsOf, type Preset, presetNames, presetWarnings } from "../../../../protocol/acl-presets.ts";
import { operations, patternTypes, permissionTypes, resourceTypes } from "../../../../protocol/acls.ts";
import { AlterUserScramCredentials } from "../../../../protocol/generated/alter-user-scram-credentials.ts";
import { NODE_USER } from "../../../broker/config/rows/own.ts";
import type { Acl } from "../../../client/admin/acls.ts";
import { askAny, describeCluster } from "../../../client/admin/cluster.ts";
import { describeCredentials } from "../../../client/admin/scram.ts";
import type { Client } from "../../../client/client.ts";
import { check, formatAddress } from "../../../client/errors.ts";
import { addAcls } from "../../../services/cluster-state/acls.ts";
import { through } from "../../../services/cluster-state/entries.ts";
import { managesTrust, sendTrustCommand } from "../../../services/trust/client.ts";
import type { ConnectionValues, ToolContext } from "../../frame/context.ts";
import { CommandFailed, connectionOptions, jsonOption, ToolError, type ToolGroup, tool } from "../../frame/tool.ts";
import { type ApplicationLogin, clientSettings } from "./client-settings.ts";
import { newPassword } from "./passwords.ts";
import { ADMIN_USER, MECHANISM } from "./properties.ts";

const common = { ...connectionOptions, ...jsonOption() } as const;

/** `ca` is null unless the cluster's own CA signs the certificates that clients see. */
type ClientEndpoint = Omit<ApplicationLogin, "user" | "password"> & { readonly ca: string | null };

function userOf({ operands }: ToolContext): string {
  const [user = "", ...others] = operands;
  if (others.length > 0 || !/^\w[\w.@-]{0,99}$/.test(user)) {
    throw new ToolError("Give one user name of at most 100 letters, digits, '.', '_', '@' and '-'.");
  }
  if (user === NODE_USER || user === "ANONYMOUS") throw new ToolError(`${user} is reserved, and takes no password.`);
  return user;
}

const add = tool({
  summary: "Make a user with a new password and the ACLs of presets. Prints settings for kafkajs, Java and librdkafka.",
  operands: "NAME",
  options: {
    ...common,
    preset: { value: "name", repeatable: true, choices: presetNames, help: "What the user may do." },
    prefix: { value: "text", help: "Only on the topics, groups and transactional ids whose names begin with this." },
  },
  async run(options, context) {
    const user = userOf(context);
    const { preset: presets, prefix } = options;
    if (presets.length === 0) throw new ToolError(`Say what ${user} may do with --preset: ${presetNames.join(", ")}.`);
    if (prefix === "") throw new ToolError("--prefix is empty. For all names, leave it out.");
    const client = await context.connect(options);
    const endpoint = await clientEndpoint(client, options, context);
    if ((await describeCredentials(client, user)).length > 0) {
      throw new CommandFailed(`User ${user} exists. See odradek users reset-password, and odradek acls --preset.`);
    }
    for (const preset of prefix === undefined ? presets : []) {
      if (presetWarnings[preset] !== undefined) context.warn(presetWarnings[preset]);
    }
    // The password comes last, so that the command can be repeated after a failure.
    const acls = presets.flatMap((preset) => aclsOf(user, preset, prefix));
    await addAcls(through(client), acls);
    await setPassword(client, user, endpoint, options.json, context);
  },
});

const resetPassword = tool({
  summary: "Give a user a new password. On a node's machine this needs none, so it also helps if the admin's is lost.",
  operands: "NAME",
  options: common,
  async run(options, context) {
    const user = userOf(context);
    const client = await context.connect(options);
    const endpoint = await clientEndpoint(client, options, context);
    const [known] = await describeCredentials(client, user);
    if (known === undefined && user !== ADMIN_USER) throw new CommandFailed(`There is no user ${user}.`);
    for (const { mechanism } of known?.mechanisms ?? []) {
      if (mechanism !== MECHANISM) context.warn(`${user} also has a password for ${mechanism}, which stays valid.`);
    }
    await setPassword(client, user, endpoint, options.json, context);
  },
});

function aclsOf(user: string, preset: Preset, prefix: string | undefined): Acl[] {
  return grantsOf(preset, prefix).map(({ resourceType, resourceName, patternType, operation }) => ({
    resourceType: resourceTypes[resourceType],
    resourceName,
    patternType: patternTypes[patternType],
    principal: `User:${user}`,
    host: "*",
    operation: operations[operation],
    permissionType: permissionTypes.ALLOW,
  }));
}

/** In a cluster that was made by hand, applications are taken to use the listener that this command uses. */
async function clientEndpoint(
  client: Client,
  options: ConnectionValues,
  context: ToolContext,
): Promise<ClientEndpoint> {
  if (await managesTrust(client)) {
    const { nodes, cas, clientsUseCa } = await sendTrustCommand(client, { action: "describe" });
    const servers = nodes.flatMap(({ address, state }) => (state === "not registered" ? [] : address));
    return { servers, usesTls: true, hasOwnCa: clientsUseCa, ca: clientsUseCa ? cas.join("") : null };
  }
  const { texts } = context.clientProperties(options);
  if (texts.get("sasl.mechanism") !== MECHANISM) {
    context.warn(`These settings need a listener with ${MECHANISM}. Check their addresses and security.protocol.`);
  }
  const usesTls = /SSL$/i.test(texts.get("security.protocol") ?? "");
  const hasOwnCa = usesTls && ["location", "certificates"].some((name) => texts.has(`ssl.truststore.${name}`));
  return { servers: (await describeCluster(client)).nodes.map(formatAddress), usesTls, hasOwnCa, ca: null };
}

async function setPassword(
  client: Client,
  user: string,
  endpoint: ClientEndpoint,
  asJson: boolean,
  context: ToolContext,
): Promise<void> {
  const { password, credential } = newPassword(user, client.ports.random);
  (await askAny(client, AlterUserScramCredentials, { deletions: [], upsertions: [credential] })).results.forEach(check);
  const { servers, ca } = endpoint;
  const settings = clientSettings({ ...endpoint, user, password });
  if (asJson) return context.printJson({ user, password, servers, ca, ...settings });
  context.print(`The password of ${user} is ${password}   (shown only now)`);
  if (ca !== null) context.print("Clients also need the cluster's CA: odradek trust ca > ca.pem");
  context.print(`\n// kafkajs and odradek/client\n${settings.kafkajs}`);
  context.print(`\n# Java, and --command-config\n${settings.java}`);
  context.print(`\n# librdkafka: kcat, Python, Go, .NET\n${settings.librdkafka}`);
}

export const command: ToolGroup = {
  parser: "argparse4j",
  options: connectionOptions,
  subcommands: { add, "reset-password": resetPassword },
};
