/** odradek users: makes, lists and removes applications' users with their ACLs, and changes their passwords. */

import { counted } from "../../../../base/text.ts";
import {
  EXCEPT_INTERNAL,
  grantsOf,
  type Preset,
  presetNames,
  presetWarning,
  rankOf,
} from "../../../../protocol/acl-presets.ts";
import { permissionTypes } from "../../../../protocol/acls.ts";
import { isUserName, USER_NAME_RULE } from "../../../../protocol/principals.ts";
import { NODE_USER } from "../../../broker/config/rows/own.ts";
import type { Acl } from "../../../client/admin/acls.ts";
import { deleteCredential, describeCredentials, type UserCredentials } from "../../../client/admin/scram.ts";
import type { Client } from "../../../client/client.ts";
import { PREFIX_SETTING } from "../../../common/config/client-file.ts";
import { callerOf } from "../../../services/apply/lockout.ts";
import { aclKind, addAcls, readAllAcls, removeAcls } from "../../../services/cluster-state/acls.ts";
import { through } from "../../../services/cluster-state/entries.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed, connectionOptions, jsonOption, ToolError, type ToolGroup, tool } from "../../frame/tool.ts";
import { printable } from "../backup/common.ts";
import { ADMIN_USER } from "../setup/properties.ts";
import { checkOutput, issueLogin, keepEarlierFile } from "./logins.ts";
import { deleteCredentials, replaceCredentials } from "./revocation.ts";
import { aclsOf, rightsIn } from "./rights.ts";
import { requireUnused, rotationOf, secondCredential } from "./rotation.ts";
import { print, refresh } from "./user-file.ts";

const loginOptions = {
  ...connectionOptions,
  ...jsonOption(),
  output: { value: "file", help: "Write the addresses, the password and the CA to this file, and print no password." },
} as const;

const presetOptions = {
  preset: { value: "name", repeatable: true, choices: presetNames, help: "What the user may do." },
  prefix: { value: "text", help: "Only on the topics, groups and transactional ids whose names begin with this." },
} as const;

function userOf({ operands }: ToolContext): string {
  const [user = "", ...others] = operands;
  if (others.length > 0 || !isUserName(user)) throw new ToolError(USER_NAME_RULE);
  if (user === NODE_USER || user === "ANONYMOUS") throw new ToolError(`${user} is reserved, and takes no password.`);
  return user;
}

function presetAcls(user: string, presets: readonly Preset[], prefix: string | undefined, context: ToolContext): Acl[] {
  if (presets.length === 0) throw new ToolError(`Say what ${user} may do with --preset: ${presetNames.join(", ")}.`);
  if (prefix === "") throw new ToolError("--prefix is empty. For all names, leave it out.");
  if (/[*\s]/.test(prefix ?? "")) throw new ToolError("--prefix takes the beginning of a name, without '*' or blanks.");
  if (/[^\w.-]/.test(prefix ?? "")) context.warn("No topic can have this prefix, only groups and transactional ids.");
  if (prefix !== undefined && presets.includes("backup")) {
    throw new ToolError("The preset backup takes no --prefix: a backup also reads the cluster's ACLs and schemas.");
  }
  for (const warning of new Set(presets.flatMap((preset) => presetWarning(preset, prefix) ?? [])))
    context.warn(warning);
  return presets.flatMap((preset) => aclsOf(user, grantsOf(preset, prefix)));
}

/** The marker of an application's preset would also hide the schemas and Connect's topics from the user's backups. */
function checkCombination(held: readonly Acl[], added: readonly Acl[], presets: readonly Preset[]): void {
  const isNarrowed = (acls: readonly Acl[]): boolean =>
    acls.some(({ resourceName }) => resourceName === EXCEPT_INTERNAL);
  const hadBackup = !isNarrowed(held) && rightsIn(held).presets.some(({ preset }) => preset === "backup");
  if ((hadBackup || presets.includes("backup")) && isNarrowed([...held, ...added]))
    throw new CommandFailed("An application's preset without --prefix would narrow the preset backup. Use two users.");
}

async function existing(client: Client, user: string): Promise<UserCredentials> {
  const [known] = await describeCredentials(client, user);
  if (known === undefined) throw new CommandFailed(`There is no user ${user}.`);
  return known;
}

async function aclsHeldBy(client: Client, user: string): Promise<Acl[]> {
  return ((await readAllAcls(client)) ?? []).filter(({ principal }) => principal === `User:${user}`);
}

/** The names of a worker's topics and groups depend on it, so the prefix of the file that is replaced comes first. */
async function prefixOf(
  client: Client,
  user: string,
  output: string | undefined,
  context: ToolContext,
): Promise<string | undefined> {
  if (output !== undefined && context.io.ports.disk.info(context.path(output)) !== null) {
    return context.readProperties(output).get(PREFIX_SETTING);
  }
  const { presets } = rightsIn(await aclsHeldBy(client, user));
  const ofWorkers = presets.filter(({ preset }) => preset === "connect");
  const [only, ...others] = new Set((ofWorkers.length > 0 ? ofWorkers : presets).map(({ prefix }) => prefix));
  if (others.length === 0) return only || undefined;
  context.warn(`${user} has several prefixes. Copy ${PREFIX_SETTING} from its earlier settings.`);
  return undefined;
}

const add = tool({
  summary: "Make a user with a new password and the ACLs of presets. Prints settings for kafkajs, Java and librdkafka.",
  operands: "NAME",
  options: { ...loginOptions, ...presetOptions },
  async run(options, context) {
    const user = userOf(context);
    const acls = presetAcls(user, options.preset, options.prefix, context);
    checkOutput(options, user, context);
    const client = await context.connect(options);
    if ((await describeCredentials(client, user)).length > 0) {
      throw new CommandFailed(`User ${user} exists. See odradek users reset-password, and odradek users grant.`);
    }
    const wanted = new Set(acls.map(aclKind.idOf));
    const others = (await aclsHeldBy(client, user)).filter((acl) => !wanted.has(aclKind.idOf(acl)));
    checkCombination(others, acls, options.preset);
    if (others.length > 0)
      context.warn(
        `${user} also gets ${counted(others.length, "ACL")} that its name had before. See odradek users list.`,
      );
    // The password comes last, so that the command can be repeated after a failure.
    await addAcls(through(client), acls);
    await issueLogin(client, { user, prefix: options.prefix }, options, context);
  },
});

const grant = tool({
  summary: "Give an existing user the ACLs of presets.",
  operands: "NAME",
  options: { ...connectionOptions, ...presetOptions },
  async run(options, context) {
    const user = userOf(context);
    const acls = presetAcls(user, options.preset, options.prefix, context);
    const client = await context.connect(options);
    await existing(client, user);
    checkCombination(await aclsHeldBy(client, user), acls, options.preset);
    await addAcls(through(client), acls);
    context.print(`Granted ${options.preset.join(", ")} to ${user}.`);
  },
});

const list = tool({
  summary: "List the users that have a password in the cluster, with their presets.",
  options: { ...connectionOptions, ...jsonOption() },
  async run(options, context) {
    const client = await context.connect(options);
    const acls = Map.groupBy((await readAllAcls(client)) ?? [], ({ principal }) => principal);
    const users = (await describeCredentials(client, undefined))
      .sort((a, b) => a.user.localeCompare(b.user))
      .map((each) => ({ ...each, ...rightsIn(acls.get(`User:${each.user}`) ?? []) }));
    if (options.json) return context.printJson(users);
    for (const each of users) {
      const rights = each.presets.map(({ preset, prefix, missingAcls }) => {
        const lack = missingAcls ? ` (without ${counted(missingAcls.length, "ACL")}; grant it again)` : "";
        return `${preset} on ${prefix}*${lack}`;
      });
      if (each.otherAcls.length > 0) rights.push(counted(each.otherAcls.length, "other ACL"));
      const note = rotationOf(each) === null ? "" : "; two passwords, until rotate-password --finish";
      context.print(printable(`${each.user}: ${rights.join(", ") || "no ACLs of its own"}${note}`));
    }
  },
});

const remove = tool({
  summary: "Delete a user's passwords, delegation tokens, ACLs and memberships of groups, and close its connections.",
  operands: "NAME",
  options: connectionOptions,
  async run(options, context) {
    const user = userOf(context);
    if (user === ADMIN_USER) throw new ToolError(`${user} cannot be removed. See odradek users reset-password.`);
    const client = await context.connect(options);
    // Without a password here, it may be a user of LDAP or OAuth, who would gain rights by losing a deny ACL.
    const { mechanisms } = await existing(client, user);
    if (callerOf(client).name === user)
      throw new CommandFailed(`This command runs as ${user}. Remove it as another user.`);
    const acls = await aclsHeldBy(client, user);
    // What restricts goes last, so that a failure leaves no login with more rights.
    const { allowing = [], restricting = [] } = Object.groupBy(acls, (acl) =>
      rankOf(acl) === permissionTypes.ALLOW ? "allowing" : "restricting",
    );
    await removeAcls(through(client), allowing);
    await deleteCredentials(
      client,
      user,
      mechanisms.map(({ mechanism }) => mechanism),
    );
    await removeAcls(through(client), restricting);
    context.print(`Removed ${user}, with ${counted(acls.length, "ACL")}. Its topics and groups stay.`);
  },
});

const resetPassword = tool({
  summary:
    "Replace a user's passwords, and end its connections and delegation tokens. On a node's machine this needs no password.",
  operands: "NAME",
  options: loginOptions,
  async run(options, context) {
    const user = userOf(context);
    const client = await context.connect(options);
    const [known] = await describeCredentials(client, user);
    // An interrupted reset, or a restore, leaves a user with ACLs and no password.
    if (known === undefined && user !== ADMIN_USER && (await aclsHeldBy(client, user)).length === 0)
      throw new CommandFailed(`There is no user ${user}.`);
    const login = { user, prefix: await prefixOf(client, user, options.output, context) };
    const mechanisms = (known?.mechanisms ?? []).map(({ mechanism }) => mechanism);
    await issueLogin(client, login, options, context, (credential) =>
      replaceCredentials(client, mechanisms, credential),
    );
  },
});

const rotatePassword = tool({
  summary: "Give a user a second password. Once its application uses that one, --finish deletes the first.",
  operands: "NAME",
  options: {
    ...loginOptions,
    finish: { conflicts: ["cancel", "output", "json"], help: "Delete the old password." },
    cancel: { conflicts: ["output", "json"], help: "Delete the new password." },
    force: { onlyWith: ["finish", "cancel"], help: "Also if a client is connected with the password that is deleted." },
  },
  async run(options, context) {
    const user = userOf(context);
    const client = await context.connect(options, { overrides: [["client.id", "odradek-users"]] });
    const known = await existing(client, user);
    if (options.finish || options.cancel) {
      const rotation = rotationOf(known);
      if (rotation === null) throw new CommandFailed(`No rotation of the password of ${user} has begun.`);
      const [deleted, mechanism] = options.finish ? ["old", rotation.old] : ["new", rotation.next];
      if (!options.force) await requireUnused(client, { user, mechanism, which: deleted }, context);
      await deleteCredential(client, user, mechanism);
      return context.print(
        `Deleted the ${deleted} password of ${user}. A program with the ${deleted} settings is disconnected.`,
      );
    }
    const prefix = await prefixOf(client, user, options.output, context);
    const login = { user, prefix, ...(await secondCredential(client, known)) };
    await keepEarlierFile(options, user, context);
    await issueLogin(client, login, options, context);
    context.printError(
      "Both passwords work now. The new one has another sasl.mechanism, so give the application all of its new " +
        `settings. Then run: odradek users rotate-password ${user} --finish`,
    );
  },
});

export const command: ToolGroup = {
  parser: "argparse4j",
  options: connectionOptions,
  subcommands: {
    add,
    grant,
    list,
    remove,
    refresh,
    print,
    "rotate-password": rotatePassword,
    "reset-password": resetPassword,
  },
};
