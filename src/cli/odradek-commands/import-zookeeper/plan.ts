/** Decides everything about one broker's import, and checks it, before anything is written. */

import { parseStatic, type Setting } from "../../../broker/config/static.ts";
import type { StaticConfig } from "../../../broker/config/static-config.ts";
import { brokerConfigs } from "../../../broker/config/table.ts";
import { applyRecords } from "../../../broker/metadata/apply.ts";
import { emptyImage } from "../../../broker/metadata/image.ts";
import type { MetadataRecord } from "../../../broker/metadata/records/record.ts";
import type { Voter } from "../../../common/config/endpoints.ts";
import { jaasSectionNames } from "../../../common/config/jaas-file.ts";
import { withoutListenerPrefix } from "../../../common/config/security-config.ts";
import { ConfigError } from "../../../common/files/config-error.ts";
import { brokerSettingType } from "../../../services/zookeeper/kafka/entities.ts";
import type { SettingsHost } from "../../frame/node-settings.ts";
import { CommandFailed } from "../../frame/tool.ts";
import { type AccessChange, aclChanges, earliestRelease } from "./access-changes.ts";
import { encodingChanges, loginChanges, settingChanges } from "./access-settings.ts";
import { storedAcls } from "./acl-records.ts";
import { LISTENER_SETTINGS, raisedToMinimum, refuseConfluentTier, settingsAt } from "./config-records.ts";
import type { Conversion } from "./convert.ts";
import { type BrokerDirectory, readDirectories } from "./directories.ts";
import { firstSnapshot } from "./first-snapshot.ts";
import { checkSuperUser, kraftSettings, ownController } from "./kraft-settings.ts";
import { matchLogs } from "./local-logs.ts";
import { parseCluster, someNames } from "./old-cluster.ts";
import type { Znodes } from "./znodes.ts";

const LEGACY_RECORDS = "odradek.legacy.records.enable";

export interface ImportInput {
  readonly host: SettingsHost;
  readonly hostName: string;
  readonly isContainer: boolean;
  /** The old broker's. */
  readonly settings: ReadonlyMap<string, string>;
  readonly overrides: readonly Setting[];
  readonly paths: readonly string[];
  /** Null if the broker is the only one. */
  readonly controllers: readonly Voter[] | null;
}

export interface ImportPlan extends Conversion {
  readonly brokerId: number;
  /** What a container that starts from its old variables would lack. */
  readonly addedNames: readonly string[];
  /** The new `server.properties`. */
  readonly settings: ReadonlyMap<string, string>;
  /** What is not carried over, or changes. */
  readonly notes: readonly string[];
  readonly accessChanges: readonly AccessChange[];
  /** See `OldCluster`. */
  readonly firstBrokerId: number | null;
}

/** An override that names the controller listener replaces what the import generates. Any other is its input. */
const isForController = ([name, value]: Setting): boolean =>
  /^listener\.name\.(kraft_)?controller\.|^sasl\.mechanism\.controller\./.test(name) ||
  (LISTENER_SETTINGS.includes(name) && /CONTROLLER:/i.test(value));

/** @throws CommandFailed, DiskError */
export function planImport(input: ImportInput, znodes: Znodes): ImportPlan {
  const { host, paths } = input;
  const notes: string[] = [];
  const directories = readDirectories(host.disk, paths);
  const { brokerId } = directories[0] as BrokerDirectory;
  const cluster = parseCluster(znodes, notes);
  const { logs, hasOldFormats } = matchLogs(host.disk, directories, cluster, notes);

  const oldSettings = effectiveSettings(input, znodes, brokerId, notes);
  refuseConfluentTier(oldSettings, `Broker ${brokerId}`);
  const config = parsed(oldSettings, input, brokerId);
  if (config.nodeId !== brokerId) {
    throw new CommandFailed(`${paths[0]} belongs to broker ${brokerId}, but broker.id is ${config.nodeId}.`);
  }
  const controllers = input.controllers ?? [ownController(config, input.hostName)];
  const otherBrokerIds = [...new Set([...cluster.brokerIds, ...controllers.map(({ id }) => id)])].filter(
    (id) => id !== brokerId,
  );
  if (input.controllers === null && otherBrokerIds.length > 0) {
    const ids = [brokerId, ...otherBrokerIds].sort((a, b) => a - b);
    const example = ids.slice(0, ids.length < 3 ? 1 : 3).map((id) => `${id}@HOST${id}:9093`);
    throw new CommandFailed(
      `The cluster has the brokers ${someNames(ids)}. Name those that also become its controllers, each with a free ` +
        `port, and alike on every machine: --controllers ${example.join(",")}`,
    );
  }
  const unknown = otherBrokerIds.filter((id) => !cluster.brokerIds.includes(id));
  if (unknown.length > 0) {
    notes.push(
      `--controllers names ${someNames(unknown)}, without any replica. Check that each is the id of a broker.`,
    );
  }

  const hasCommonLogin = jaasSectionNames(host, host.workingDirectory, []).includes("KafkaServer");
  const old = { settings: oldSettings, config, hasCommonLogin };
  const settings = kraftSettings(old, controllers, otherBrokerIds.length + 1, notes);
  if (hasOldFormats) settings.getOrInsert(LEGACY_RECORDS, "true");
  for (const [name, value] of input.overrides.filter(isForController)) settings.set(name, value);
  const next = parsed(settings, input, brokerId);
  if (next.metadataLogDir !== paths[0]) {
    throw new CommandFailed("The import puts the metadata log into the first of log.dirs. Remove metadata.log.dir.");
  }
  notes.push(...next.notes);
  checkSuperUser(next, otherBrokerIds.length === 0, notes);

  const listenerName = next.controllerListenerNames[0] as string;
  const snapshot = firstSnapshot(znodes, cluster, { controllers, listenerName }, notes);
  const accessChanges = compareAccess(input, { znodes, directories }, next, snapshot.records, notes);
  notes.push(
    "Apache Kafka's commands with --zookeeper no longer reach the cluster, even while ZooKeeper runs. Use " +
      "--bootstrap-server, to which logins and ACLs apply.",
  );
  const addedNames = [...new Set([...oldSettings.keys(), ...input.settings.keys()])].filter(
    (name) => !name.startsWith("zookeeper.") && oldSettings.get(name) !== input.settings.get(name),
  );
  if (hasOldFormats && !oldSettings.has(LEGACY_RECORDS)) addedNames.push(LEGACY_RECORDS);
  const identity = { clusterId: cluster.id, brokerId, otherBrokerIds, firstBrokerId: cluster.firstBrokerId };
  return { ...identity, addedNames, paths, logs, snapshot, settings, notes, accessChanges };
}

function compareAccess(
  input: ImportInput,
  { znodes, directories }: { readonly znodes: Znodes; readonly directories: readonly BrokerDirectory[] },
  next: StaticConfig,
  records: readonly MetadataRecord[],
  notes: string[],
): AccessChange[] {
  const image = applyRecords(emptyImage(), records);
  const access = next.values.get("authorizer.class.name")?.value === "" ? null : next.access;
  if (access === null && image.acls.size > 0) {
    notes.push(
      "ZooKeeper has ACLs, but these settings have no authorizer, so every client may do everything. If the old broker was started with --override, give the import the same overrides.",
    );
  }
  const acls = {
    stored: storedAcls(znodes),
    image,
    hasExternalGroups: [...next.originals].some((entry) => /^odradek\.ldap\.|oauthbearer/i.test(entry.join("="))),
    earliestRelease: earliestRelease(
      znodes,
      directories.some(({ clusterId }) => clusterId !== null),
    ),
  };
  return [
    ...settingChanges(input.settings, access),
    ...encodingChanges(input.settings, input.isContainer),
    ...loginChanges(image),
    ...(access === null ? [] : aclChanges({ ...acls, access })),
  ];
}

/** The new controller listener copies these from the file, and must not get a key store that was replaced since. */
const isListenerSecurity = (name: string): boolean =>
  /^listener\.name\.[^.]+\.(.+\.)?(ssl|sasl)\./.test(name) && brokerSettingType(name) !== "password";

/** The file, the listeners that were set dynamically, and the overrides. */
function effectiveSettings(input: ImportInput, znodes: Znodes, brokerId: number, notes: string[]): Map<string, string> {
  const dynamic = [...settingsAt(znodes, `/config/brokers/${brokerId}`)];
  const listeners = dynamic.filter(([name]) => LISTENER_SETTINGS.includes(name) || isListenerSecurity(name));
  const settings = new Map([...input.settings, ...listeners]);
  for (const [name, value] of input.overrides.filter((each) => !isForController(each))) {
    if (value === "") settings.delete(name);
    else settings.set(name, value);
  }
  for (const [name] of dynamic) {
    if (brokerSettingType(name) !== "password" || settings.has(name) || settings.has(withoutListenerPrefix(name)))
      continue;
    throw new CommandFailed(`${name} is set only in ZooKeeper, where it is encrypted. Add it to the broker's file.`);
  }
  // A container starts from its variables again, so a value that is corrected only here would stop it later.
  for (const [name, value] of input.isContainer ? [] : settings) {
    const raised = raisedToMinimum(brokerConfigs.get(name), value);
    if (raised === null) continue;
    settings.set(name, raised);
    notes.push(`${name} is raised to ${raised}, the minimum of Kafka 4.`);
  }
  return settings;
}

function parsed(file: ReadonlyMap<string, string>, { host, isContainer }: ImportInput, brokerId: number): StaticConfig {
  const { workingDirectory } = host;
  try {
    return parseStatic({ file, workingDirectory, sources: host, isContainer, storedNodeId: () => brokerId });
  } catch (cause) {
    if (!(cause instanceof ConfigError)) throw cause;
    const jaas = /jaas/i.test(cause.message)
      ? " If the broker has a JAAS file, set KAFKA_OPTS as the broker has it."
      : "";
    const advice = cause.message.includes("authorizer.class.name")
      ? "The rules of that authorizer are not carried over, and without one every client may do everything. Set org.apache.kafka.metadata.authorizer.StandardAuthorizer and super.users, and create the rules as ACLs."
      : isContainer
        ? "Change the service's variables."
        : "Change a setting with --override NAME=VALUE, or remove it with --override NAME=.";
    throw new CommandFailed(`The node could not start with these settings: ${cause.message}\n${advice}${jaas}`, {
      cause,
    });
  }
}
