/**
 * What a promoted cluster reports to its old source, when that begins to mirror it: what it had copied, and what it has
 * deleted since. Without that, the old source could not tell a deletion from something that never travelled.
 */
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Client } from "../../../client/client.ts";
import { ChannelError } from "../../../client/network/channel-error.ts";
import { entriesById, isDenied } from "../../cluster-state/entries.ts";
import { isMirrored } from "../../cluster-state/kinds.ts";
import { listGroupKeys } from "../../cluster-state/offsets.ts";
import type { MirrorContext } from "../context.ts";
import { sendCommand } from "../send-command.ts";
import { formerName, LATER_SETTINGS, type MirrorRow } from "../state.ts";
import type { Handover, MirrorCommand } from "../types.ts";
import { patternOf } from "../validate.ts";
import { type FollowedKind, followedKinds } from "./followed-kinds.ts";

type HandoverCommand = Extract<MirrorCommand, { action: "handover" }>;

/** The promoted mirror, deleted or not, that has copied some of these topics. One of the same name is preferred. */
function findPromoted(
  { state }: MirrorContext,
  command: HandoverCommand,
): readonly [rows: string, MirrorRow] | undefined {
  const pattern = patternOf(command.topics);
  // A promotion or failover with --topics leaves the mirror running, even if no topic is left.
  const hasPromotedAll = (name: string): boolean => {
    const topics = state.all("topic", name);
    return topics.size > 0 && topics.values().every(({ isPromoted }) => isPromoted);
  };
  const promoted = [
    ...state.mirrorNames().map((name) => [name, state.mirror(name)] as const),
    ...Array.from(state.all("former", ""), ([name, former]) => [formerName(name), former] as const),
  ].filter(
    ([name, each]) =>
      each.sourceClusterId === command.sourceClusterId &&
      (each.state === "promoted" || each.switchStep || hasPromotedAll(name)),
  );
  return (
    promoted.find(([name]) => name === command.name || name === formerName(command.name)) ??
    promoted.find(([name]) =>
      state
        .all("topic", name)
        .keys()
        .some((topic) => pattern.matches(topic)),
    )
  );
}

async function decidedOf(
  context: MirrorContext,
  mirror: string,
  kind: FollowedKind<unknown>,
): Promise<Handover["kinds"][number]> {
  const uncopied = context.state.all("uncopied", mirror);
  // No round has copied the whole kind, or only one of 0.7.
  if (!uncopied.has(kind.name)) return { kind: kind.name, only: [...context.state.all(kind.name, mirror).keys()] };
  const own = entriesById(kind, await kind.readOwn(context));
  const except = [...uncopied].flatMap(([key, fingerprint]) => {
    const id = key.slice(kind.name.length + 1);
    if (!key.startsWith(`${kind.name} `)) return [];
    // An entry that each site had in its own form stays so, unless it was changed here after the promotion.
    return fingerprint === (own.has(id) ? kind.fingerprintOf(own.get(id)) : "") ? id : [];
  });
  return { kind: kind.name, except };
}

export async function handoverOf(context: MirrorContext, command: HandoverCommand): Promise<Handover | null> {
  const { state, image, client } = context;
  const found = findPromoted(context, command);
  if (found === undefined) return null;
  const [name, promoted] = found;
  const settings = { ...LATER_SETTINGS, ...promoted.settings };
  const topics = state.all("topic", name);
  const kinds = Object.values(followedKinds).filter((kind) => isMirrored(kind.name, settings));
  const groups = new Set((await listGroupKeys(client)).map(({ groupId }) => groupId));
  return {
    settings,
    kinds: await Promise.all(kinds.map((kind) => decidedOf(context, name, kind))),
    topics: [...topics.keys()],
    deletedTopics: [...topics].flatMap(([topic, { isPromoted, topicId, sourceTopicId, promotedEndOffsets = [] }]) => {
      if (!isPromoted || image().topicsByName.has(topic)) return [];
      const isWhole = state.get("start", "", topicId) === undefined;
      return { topic, sourceTopicId, copiedOffsets: isWhole ? promotedEndOffsets : [] };
    }),
    deletedGroups: [...state.all("group", name).keys()].filter((groupId) => !groups.has(groupId)),
  };
}

/** Null if the source was not promoted from this cluster. "unknown": it lacks the command, or denies it. */
export async function askHandover(
  { clusterId }: MirrorContext,
  source: Client,
  name: string,
  topics: string,
): Promise<Handover | null | "unknown"> {
  const ask = () =>
    sendCommand(
      source,
      { action: "handover", name, topics, sourceClusterId: clusterId },
      source.requestTimeoutMs,
    ).catch((failure: Error) => {
      const isClosed =
        failure.cause instanceof ChannelError && failure.cause.sent && failure.cause.failure !== "timeout";
      const isOlder = failure instanceof KafkaError && failure.error === "INVALID_REQUEST";
      if (isClosed || isOlder || isDenied(failure)) return "unknown" as const;
      throw failure;
    });
  // Apache Kafka closes the connection on an API that it does not know. A broker that is going down does so only once.
  const first = await ask();
  return first === "unknown" ? ask() : first;
}
