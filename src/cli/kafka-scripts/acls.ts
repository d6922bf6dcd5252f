/** kafka-acls: adds, removes and lists ACLs. */
import {
  EXCEPT_INTERNAL,
  type Grant,
  grantsOf,
  membershipIn,
  type OperationsByType,
  type Preset,
  presetNames,
  presets,
  presetWarning,
} from "../../../protocol/acl-presets.ts";
import {
  ANY,
  CLUSTER_NAME,
  nameIn,
  type Operation,
  operations,
  patternTypes,
  permissionTypes,
  type ResourceType,
  resourceTypes,
  supportedOperations,
  WILDCARD,
} from "../../../protocol/acls.ts";
import { GROUP_PREFIX, isGroup, isPrincipal, namesSeveral } from "../../../protocol/principals.ts";
import {
  type Acl,
  type AclEntry,
  createAcls,
  deleteAcls,
  describeAcls,
  type ResourcePattern,
} from "../../client/admin/acls.ts";
import type { Client } from "../../client/client.ts";
import type { ToolContext } from "../frame/context.ts";
import {
  CommandFailed,
  connectionOptions,
  controllerOption,
  jsonOption,
  type OptionSpecs,
  type OptionValues,
  ToolError,
  tool,
} from "../frame/tool.ts";
import { exceptionText } from "./common/java.ts";

const change = { onlyWith: ["add", "remove"] } as const;
const shortcut = { ...change, conflicts: ["operation", "deny-principal", "deny-host"] } as const;
const resourceOptions = ["topic", "group", "cluster", "transactional-id", "delegation-token", "user-principal"];
/** These name their resources themselves. */
const role = {
  ...change,
  extra: true,
  repeatable: true,
  needs: ["allow-principal"],
  conflicts: [...shortcut.conflicts, ...resourceOptions, "producer", "consumer"],
} as const;

const specs = {
  ...connectionOptions,
  ...controllerOption,
  list: { help: "List the ACLs." },
  add: { help: "Add ACLs." },
  remove: { help: "Remove ACLs: without a principal, all of the resources." },
  topic: { value: "name", repeatable: true, help: "A topic; * means every topic." },
  group: { value: "id", repeatable: true, help: "A group." },
  cluster: { help: "The cluster." },
  "transactional-id": { value: "id", repeatable: true, help: "A transactional id." },
  "delegation-token": { value: "id", repeatable: true, help: "A delegation token." },
  "user-principal": { value: "User:name", repeatable: true, help: "A user, as the owner of delegation tokens." },
  "resource-pattern-type": {
    value: "type",
    choices: ["literal", "prefixed", "any", "match"],
    default: "literal",
    help: "How resource names match; any and match only select existing ACLs.",
  },
  "allow-principal": { ...change, value: "User:name", repeatable: true, help: "A principal to allow." },
  "deny-principal": { ...change, value: "User:name", repeatable: true, help: "A principal to deny." },
  "allow-host": { ...change, value: "address", repeatable: true, help: "Where it is allowed from. Default: *." },
  "deny-host": { ...change, value: "address", repeatable: true, help: "Where it is denied from. Default: *." },
  operation: { value: "name", repeatable: true, help: "An operation, such as Read or DescribeConfigs. Default: All." },
  producer: { ...shortcut, needs: ["topic"], help: "The operations that a producer needs." },
  consumer: { ...shortcut, needs: ["topic", "group"], help: "The operations that a consumer needs." },
  idempotent: { needs: ["producer"], help: "Also IdempotentWrite on the cluster." },
  preset: {
    ...role,
    value: "name",
    choices: presetNames,
    help: "The ACLs of a role, on all resources. Without --prefix, operator is full control.",
  },
  prefix: { value: "text", extra: true, needs: ["preset"], help: "Limit the preset to names that begin with this." },
  "member-of": { ...role, value: "group", help: "Make the allowed users members of Group:NAME." },
  principal: {
    value: "User:name",
    repeatable: true,
    onlyWith: ["list"],
    help: "List only the ACLs of this principal.",
  },
  force: { help: "Remove without asking." },
  ...jsonOption("list"),
} as const satisfies OptionSpecs;

type Options = OptionValues<typeof specs>;

const producerOperations: OperationsByType = presets.producer;
const consumerOperations: OperationsByType = presets.consumer;

const theCluster: ResourcePattern = {
  resourceType: resourceTypes.CLUSTER,
  resourceName: CLUSTER_NAME,
  patternType: patternTypes.LITERAL,
};

const NO_AUTHORIZER = "Kafka 4 changes ACLs through the cluster; use --bootstrap-server.";

export const command = tool({
  options: specs,
  actions: ["list", "add", "remove"],
  leftOut: { "authorizer-properties": NO_AUTHORIZER, authorizer: NO_AUTHORIZER },
  scriptFailure: (failure) => ({ text: `Error while executing ACL command: ${exceptionText(failure)}`, exitCode: 1 }),
  async run(options, context) {
    if (options.list) return list(await context.connect(options), options, context);
    const plan = planChanges(options);
    const principals = [...options["allow-principal"], ...options["deny-principal"]];
    if (options.add) parsePrincipals(principals);
    const client = await context.connect(options);
    if (options.remove) await checkRemovable(client, principals);
    if (options.remove) return remove(client, plan, options, context);
    for (const preset of options.preset) {
      const warning = presetWarning(preset as Preset, options.prefix);
      if (warning !== undefined) context.warn(warning);
    }
    for (const [resource, entries] of plan) await add(client, resource, entries, context);
  },
});

async function remove(
  client: Client,
  plan: readonly [ResourcePattern, AclEntry[]][],
  options: Options,
  context: ToolContext,
): Promise<void> {
  // A preset's exceptions go only with its ACLs on all topics, which would otherwise allow more than before.
  const exceptions = options.preset.length === 0 ? undefined : plan.find(isException);
  for (const [resource, entries] of plan.filter((each) => each !== exceptions)) {
    if (!options.force && !(await context.confirm(removalQuestion(resource, entries)))) continue;
    await deleteAcls(client, resource, entries);
    if (exceptions !== undefined && resource.resourceType === resourceTypes.TOPIC)
      await deleteAcls(client, ...exceptions);
  }
}

const isException = ([{ resourceName }]: [ResourcePattern, AclEntry[]]): boolean => resourceName === EXCEPT_INTERNAL;

function resourcesOf(options: Options): ResourcePattern[] {
  const patternType = { ...patternTypes, ANY }[
    options["resource-pattern-type"].toUpperCase() as keyof typeof patternTypes
  ];
  const named = (type: ResourceType, names: readonly string[]) =>
    [...new Set(names)].map((resourceName) => ({ resourceType: resourceTypes[type], resourceName, patternType }));
  const trimmed = (names: readonly string[]) => names.map((name) => name.trim());
  return [
    ...named("TOPIC", trimmed(options.topic)),
    ...named("GROUP", trimmed(options.group)),
    ...(options.idempotent || (options.cluster && patternType === patternTypes.LITERAL) ? [theCluster] : []),
    ...named("TRANSACTIONAL_ID", options["transactional-id"]),
    ...named("DELEGATION_TOKEN", trimmed(options["delegation-token"])),
    ...named("USER", trimmed(options["user-principal"])),
  ];
}

function planChanges(options: Options): [ResourcePattern, AclEntry[]][] {
  if (options.preset.length + options["member-of"].length > 0) return planRoles(options);
  const resources = resourcesOf(options);
  if (resources.length === 0) throw new ToolError("Name a resource, such as --topic NAME, --group ID or --cluster.");
  if (options.consumer && !options.producer && (options.cluster || options["transactional-id"].length > 0)) {
    throw new ToolError("--consumer cannot be used with --cluster or --transactional-id.");
  }
  if (options.add && !["literal", "prefixed"].includes(options["resource-pattern-type"])) {
    throw new ToolError("--add needs --resource-pattern-type literal or prefixed.");
  }
  if (options.add && options["allow-principal"].length + options["deny-principal"].length === 0) {
    throw new ToolError("--add needs --allow-principal or --deny-principal.");
  }
  return resources.flatMap((resource): [ResourcePattern, AclEntry[]][] => {
    const wanted = operationsFor(nameIn(resourceTypes, resource.resourceType) as ResourceType, options);
    if (wanted.length === 0) return [];
    const allowed = entriesOf("ALLOW", options["allow-principal"], options["allow-host"], wanted);
    return [[resource, [...allowed, ...entriesOf("DENY", options["deny-principal"], options["deny-host"], wanted)]]];
  });
}

function planRoles(options: Options): [ResourcePattern, AclEntry[]][] {
  // An unset shell variable must not widen the grant to the whole cluster.
  if (options.prefix?.trim() === "") throw new ToolError("--prefix must not be empty.");
  if (options["resource-pattern-type"] !== "literal") {
    throw new ToolError("--preset and --member-of take no --resource-pattern-type; use --prefix.");
  }
  const several = options.add && options["allow-principal"].find(namesSeveral);
  if (several) throw new ToolError(`"${several}" names several principals. Repeat --allow-principal for each.`);
  const groups = options["member-of"].map((name) => (isGroup(name) ? name : `${GROUP_PREFIX}${name}`));
  const grants = [
    ...options.preset.flatMap((each) => grantsOf(each as Preset, options.prefix)),
    ...groups.map(membershipIn),
  ];
  const byResource = Map.groupBy(grants, ({ resourceType, resourceName }) => `${resourceType} ${resourceName}`);
  const plan = [...byResource.values()].map((same): [ResourcePattern, AclEntry[]] => {
    const { resourceType, resourceName, patternType } = same[0] as Grant;
    const resource = {
      resourceType: resourceTypes[resourceType],
      resourceName,
      patternType: patternTypes[patternType],
    };
    const wanted = [...new Set(same.map(({ operation }) => operation))];
    return [resource, entriesOf("ALLOW", options["allow-principal"], options["allow-host"], wanted)];
  });
  return plan.sort((a, b) => Number(isException(b)) - Number(isException(a)));
}

function operationsFor(type: ResourceType, options: Options): Operation[] {
  if (options.producer || options.consumer) {
    const producing = { ...producerOperations, ...(options.idempotent && { CLUSTER: ["IDEMPOTENT_WRITE"] as const }) }[
      type
    ];
    return [
      ...new Set([
        ...((options.producer && producing) || []),
        ...((options.consumer && consumerOperations[type]) || []),
      ]),
    ];
  }
  const supported: readonly Operation[] = [...supportedOperations[type], "ALL"];
  const named = options.operation.map((text) => {
    const operation = supported.find(
      (name) => name.replaceAll("_", "") === text.trim().toUpperCase().replaceAll("_", ""),
    );
    if (operation === undefined)
      throw new ToolError(`A resource of type ${type} has no operation ${text}; it has ${supported.join(", ")}.`);
    return operation;
  });
  return named.length === 0 ? ["ALL"] : [...new Set(named)];
}

function entriesOf(
  permission: keyof typeof permissionTypes,
  principals: string[],
  hosts: string[],
  wanted: Operation[],
): AclEntry[] {
  const allHosts = [...new Set(hosts.length === 0 ? [WILDCARD] : hosts.map((host) => host.trim()))];
  return [...new Set(principals.map((text) => text.trim()))].flatMap((principal) =>
    wanted.flatMap((name) =>
      allHosts.map((host) => ({
        principal,
        host,
        operation: operations[name],
        permissionType: permissionTypes[permission],
      })),
    ),
  );
}

function parsePrincipals(texts: readonly string[]): string[] {
  const invalid = texts.find((text) => !isPrincipal(text));
  if (invalid !== undefined)
    throw new CommandFailed(`expected a string in format principalType:principalName but got ${invalid}`);
  return [...new Set(texts.map((text) => text.trim()))];
}

/** Earlier releases stored ACLs with invalid principals. Any other invalid principal is a typo. */
async function checkRemovable(client: Client, principals: readonly string[]): Promise<void> {
  if (principals.every(isPrincipal)) return;
  const stored = new Set((await describeAcls(client, null)).map(({ principal }) => principal));
  parsePrincipals(principals.filter((text) => !stored.has(text.trim())));
}

async function add(
  client: Client,
  resource: ResourcePattern,
  entries: readonly AclEntry[],
  context: ToolContext,
): Promise<void> {
  const existing = new Set((await describeAcls(client, resource)).map(entryText));
  const { known = [], added = [] } = Object.groupBy(entries, (entry) =>
    existing.has(entryText(entry)) ? "known" : "added",
  );
  for (const entry of known)
    context.print(`Acl (pattern=${resourceText(resource)}, entry=${entryText(entry)}) already exists.`);
  if (added.length === 0) return;
  context.print(`Adding ACLs for resource \`${resourceText(resource)}\`: \n ${entryLines(added)}\n`);
  await createAcls(client, resource, added);
}

function removalQuestion(resource: ResourcePattern, entries: readonly AclEntry[]): string {
  const filter = `resource filter \`${resourceText(resource)}\`? (y/n)`;
  if (entries.length === 0) return `Are you sure you want to delete all ACLs for ${filter}`;
  return `Are you sure you want to remove ACLs: \n ${entryLines(entries)}\n from ${filter}`;
}

async function list(client: Client, options: Options, context: ToolContext): Promise<void> {
  const principals = parsePrincipals(options.principal);
  const resources = resourcesOf(options);
  const found = await Promise.all(
    (resources.length === 0 ? [null] : resources).map((each) => describeAcls(client, each)),
  );
  const acls = [...new Map(found.flat().map((acl) => [resourceText(acl) + entryText(acl), acl])).values()];
  if (options.json) {
    return context.printJson(
      acls.filter(({ principal }) => principals.length === 0 || principals.includes(principal)).map(namedAcl),
    );
  }
  for (const principal of principals.length === 0 ? [null] : principals) {
    if (principal !== null) context.print(`ACLs for principal \`${principal}\``);
    const own = acls.filter((acl) => principal === null || acl.principal === principal);
    for (const [resource, entries] of Map.groupBy(own, resourceText)) {
      context.print(`Current ACLs for resource \`${resource}\`:\n${entryLines(entries)}\n`);
    }
  }
}

function namedAcl(acl: Acl): object {
  return {
    ...acl,
    resourceType: nameIn(resourceTypes, acl.resourceType),
    patternType: nameIn(patternTypes, acl.patternType),
    operation: nameIn(operations, acl.operation),
    permissionType: nameIn(permissionTypes, acl.permissionType),
  };
}

function resourceText({ resourceType, resourceName, patternType }: ResourcePattern): string {
  return `ResourcePattern(resourceType=${nameIn(resourceTypes, resourceType)}, name=${resourceName}, patternType=${nameIn(patternTypes, patternType)})`;
}

function entryText({ principal, host, operation, permissionType }: AclEntry): string {
  return `(principal=${principal}, host=${host}, operation=${nameIn(operations, operation)}, permissionType=${nameIn(permissionTypes, permissionType)})`;
}

function entryLines(entries: readonly AclEntry[]): string {
  return entries.map((entry) => `\t${entryText(entry)}`).join("\n");
}
