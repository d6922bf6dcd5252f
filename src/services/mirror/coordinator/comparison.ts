/** Compares every kind of state with the source's, and says of each difference whether the mirror removes it. */

import { messageOf } from "../../../../base/message-of.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Client } from "../../../client/client.ts";
import { readAllAcls } from "../../cluster-state/acls.ts";
import { maskingRuleKind } from "../../cluster-state/configs.ts";
import { compareEntries, type EntryChange, entryOf, entryText, type StateKind } from "../../cluster-state/entries.ts";
import { lowerFeatures, readFeatureLevels } from "../../cluster-state/features.ts";
import { kindsByName } from "../../cluster-state/inventory.ts";
import { isMirrored, KIND_NAMES, type KindName, stateKinds } from "../../cluster-state/kinds.ts";
import { offsetsKind, offsetsWithin } from "../../cluster-state/offsets.ts";
import { readSettingEntries, topicKind, topicSettingKind } from "../../cluster-state/topics.ts";
import { tokenKind } from "../../cluster-state/users.ts";
import { maskWarnings } from "../../cluster-state/visibility.ts";
import type { FollowedName, MirrorSettings, StateDifference } from "../types.ts";
import { patternOf } from "../validate.ts";
import type { Failback } from "./failback.ts";
import { CLAIMED, copiesOf, sourceDecides } from "./follow-state.ts";
import { type FollowedKind, followedKinds, type MirrorScope, ownAcls } from "./followed-kinds.ts";
import type { Mirror } from "./mirror.ts";
import { followsSetting } from "./settings.ts";
import { isPromoted } from "./topics.ts";

interface Comparison extends MirrorScope {
  readonly mirror: Mirror;
  readonly source: Client;
  readonly settings: MirrorSettings;
  /** Undefined for a mirror that runs. Null for a failback in which the source decides nothing. */
  readonly failback: Failback | null | undefined;
}

function differencesOf<Entry>(
  kind: StateKind<Entry>,
  own: readonly Entry[],
  theirs: readonly Entry[],
  follows: (change: EntryChange<Entry>) => boolean = () => false,
): StateDifference[] {
  return compareEntries(kind, own, theirs).map((change) => ({
    kind: stateKinds[kind.name].plural,
    name: entryText(kind, entryOf(change)),
    state: change.own === undefined ? "missing" : change.wanted === undefined ? "extra" : "different",
    follows: follows(change),
  }));
}

async function compareFollowed(comparison: Comparison, kind: FollowedKind<unknown>): Promise<StateDifference[]> {
  const { context, mirror, source, settings, failback } = comparison;
  const isCopied = isMirrored(kind.name, settings);
  const own = await kind.readOwn(context);
  // Without --users no keys are read, so a user of both clusters is listed: its passwords may differ.
  const theirs = await (isCopied && kind.name === "user" ? kind.readSource(source, comparison) : kind.read(source));
  const isRunning = failback === undefined || failback?.earlier !== undefined;
  const copies = isRunning ? copiesOf(context, mirror.name, kind.name) : new Map<string, string>();
  for (const entry of failback?.claimed(kind, own) ?? []) copies.set(kind.idOf(entry), CLAIMED);
  const found = differencesOf(
    kind,
    own,
    theirs,
    (change) => isCopied && sourceDecides(kind, comparison, copies, change),
  );
  if (isCopied || kind.name !== "user") return found;
  return found.map((each) =>
    each.state === "different" ? { ...each, state: "unknown", name: `the password of ${each.name}` } : each,
  );
}

async function compareKind(comparison: Comparison, name: KindName): Promise<StateDifference[]> {
  const { context, source, settings, topics, groups, failback } = comparison;
  const both = <Entry>(read: (client: Client) => Promise<Entry[]>) => Promise.all([read(context.client), read(source)]);
  switch (name) {
    case "topic": {
      const deleted = new Set(failback?.deletedTopics().map((topic) => topic.name));
      return differencesOf(topicKind, ...(await both(topicKind.read)), ({ id, own, wanted }) =>
        wanted === undefined ? deleted.has(id) : topics.has(id) && wanted.partitionCount > (own?.partitionCount ?? 0),
      );
    }
    case "topicSetting": {
      const shared = [...topics].filter((topic) => context.image().topicsByName.has(topic));
      const entries = await both((client) => readSettingEntries(client, shared));
      return differencesOf(topicSettingKind, ...entries, (change) =>
        followsSetting(
          settings,
          entryOf(change).name,
          change.own?.value ?? undefined,
          change.wanted?.value ?? undefined,
        ),
      );
    }
    case "offsets": {
      const [own, theirs] = await both(offsetsKind.read);
      const deleted = new Set(own.filter((group) => failback?.deletesGroup(group)).map(offsetsKind.idOf));
      return differencesOf(offsetsKind, offsetsWithin(own, topics), offsetsWithin(theirs, topics), ({ id, wanted }) =>
        wanted === undefined ? deleted.has(id) : groups.matches(id),
      );
    }
    case "token":
      return differencesOf(tokenKind, [...context.image().delegationTokens.keys()], await tokenKind.read(source));
    case "brokerSetting":
    case "subscription":
      return differencesOf(kindsByName[name], ...(await both(kindsByName[name].read)));
    default:
      return compareFollowed(comparison, followedKinds[name satisfies FollowedName]);
  }
}

/** Changes nothing. A kind that cannot be read is one difference. */
export async function compareSites(
  mirror: Mirror,
  source: Client,
  settings: MirrorSettings,
  failback?: Failback | null,
): Promise<StateDifference[]> {
  const { context } = mirror;
  const pattern = patternOf(settings.topics);
  const copied = new Set(mirror.topics().map(({ name }) => name));
  const names = (await topicKind.read(source))
    .map(topicKind.idOf)
    .filter((name) => pattern.matches(name) || copied.has(name));
  const promoted = new Set(names.filter((name) => failback === undefined && isPromoted(mirror, name)));
  const scope = { topics: new Set(names).difference(promoted), promoted, groups: patternOf(settings.groups, "groups") };
  const comparison = { ...scope, context, mirror, source, settings, failback };
  const found = KIND_NAMES.map((name) =>
    compareKind(comparison, name).catch((cause): StateDifference => {
      if (source.isClosed) throw cause;
      return {
        kind: stateKinds[name].plural,
        name: messageOf(source.explain(cause)),
        state: "unknown",
        follows: false,
      };
    }),
  );
  const differences = (await Promise.all(found)).flat();
  for (const name of lowerFeatures(await readFeatureLevels(context.client), await readFeatureLevels(source)))
    differences.push({ kind: "features", name, state: "different", follows: false });
  return differences;
}

/** For a failover, which cannot ask the source: the kinds that no round has copied. */
export function uncopiedKinds({ context: { state }, name }: Mirror): StateDifference[] {
  if (state.get("mirror", name) === undefined) return [];
  const { settings } = state.mirror(name);
  return KIND_NAMES.flatMap((kind) => {
    const { plural, mirror: option } = stateKinds[kind];
    const because = (reason: string): StateDifference[] => [
      { kind: plural, name: reason, state: "unknown", follows: false },
    ];
    if (kind === "topicSetting")
      return because(
        `those of replication and tiering${settings.acls ? "" : ", and odradek.owner=none,"} are each cluster's own`,
      );
    if (kind === "topic" && settings.topics !== ".*") return because(`those that do not match ${settings.topics}`);
    if (kind === "offsets" && settings.groups !== ".*")
      return because(`of groups that do not match ${settings.groups}`);
    if (option === "never") return because("no mirror copies them");
    if (!isMirrored(kind, settings)) return because(`not copied without --${option}`);
    const isUnread = kind in followedKinds && state.get("uncopied", name, kind) === undefined;
    if (isUnread) return because("the mirror has not been able to copy them");
    return kind === "acl" ? because("those of the cluster, and of topics and groups that are not copied") : [];
  });
}

/** Sets the mirror's warnings about copies of masked topics. Resolves with false if the source's rules are unknown. */
export async function checkMasks(mirror: Mirror, source: Client): Promise<boolean> {
  const { context } = mirror;
  const nullIfRefused = (cause: unknown): null => {
    if (cause instanceof KafkaError) return null;
    throw cause;
  };
  const rules = await maskingRuleKind.read(source).catch(nullIfRefused);
  if (rules === null) {
    mirror.postpone("masks");
    return false;
  }
  const warnings =
    rules.length === 0
      ? []
      : maskWarnings(
          mirror.topics().map(({ name }) => [name, name]),
          { rules, acls: await readAllAcls(source).catch(nullIfRefused) },
          { rules: await maskingRuleKind.read(context.client), acls: context.hasAuthorizer ? ownAcls(context) : null },
        );
  mirror.warnings.set("masks", warnings);
  return true;
}
