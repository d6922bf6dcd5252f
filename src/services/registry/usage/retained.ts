/** Which versions of a subject the retained records need, and in which topics to look for them. */

import type { MetadataImage, TopicImage } from "../../../broker/metadata/image.ts";
import { isInternalTopic } from "../../../broker/metadata/topic-names.ts";
import type { Permissions } from "../access.ts";
import { RegistryError } from "../errors.ts";
import { SCHEMAS_TOPIC } from "../records.ts";
import type { Registry } from "../registry.ts";
import type { StoredVersion } from "../state.ts";
import { splitSubject, topicOfSubject } from "../subjects.ts";
import { FIELDS, type Tally } from "./tally.ts";

const TOPIC_NAME_LENGTH_MAX = 249;

/** The topic of `TOPIC-key` and `TOPIC-value`, the topics that fit `TOPIC-RECORD`, or else all. */
export function topicsOfSubject(image: MetadataImage, subject: string): TopicImage[] {
  const { name } = splitSubject(subject);
  const own = topicOfSubject(name);
  const dashes = name.slice(0, TOPIC_NAME_LENGTH_MAX + 1).matchAll(/-/g);
  const names = own === null ? [...dashes].map(({ index }) => name.slice(0, index)) : [own];
  const named = names.flatMap((each) => image.topicsByName.get(each) ?? []);
  if (own !== null || named.length > 0) return named;
  return [...image.topicsByName.values()].filter(
    (topic) => !isInternalTopic(topic.name) && topic.name !== SCHEMAS_TOPIC,
  );
}

export function recordsUsing({ counts }: Tally, { id, guid, formerGuid }: StoredVersion): number {
  const keys = [...new Set([id, guid, formerGuid ?? guid])];
  return FIELDS.flatMap((field) => keys.map((key) => counts[field].get(key) ?? 0)).reduce(
    (sum, count) => sum + count,
    0,
  );
}

/**
 * Refuses to remove versions that retained records use. The message names only topics that the caller may describe.
 * @throws RegistryError
 */
export async function requireUnused(
  { store, usage }: Registry,
  caller: Permissions,
  removed: readonly StoredVersion[],
  purposeOfForce = "To delete it anyway",
): Promise<void> {
  const { state, services } = store;
  const going = new Set(removed);
  const remaining = ({ id, context }: StoredVersion): StoredVersion[] =>
    state.versionsOfId(id, context).filter((each) => !going.has(each));
  const staysInSubject = (version: StoredVersion): boolean =>
    remaining(version).some(({ subject }) => subject === version.subject);
  // The id lives on under the topic's own subject, which its consumers may read.
  const staysWithTopic = (version: StoredVersion, topic: string): boolean =>
    topicOfSubject(splitSubject(version.subject).name) !== topic &&
    remaining(version).some(({ subject }) => topicOfSubject(splitSubject(subject).name) === topic);
  const needed = removed.filter((each) => !staysInSubject(each));
  const bySubject = Map.groupBy(needed, ({ subject }) => subject);
  const subjectsByTopic = new Map<TopicImage, string[]>();
  for (const subject of bySubject.keys()) {
    for (const topic of topicsOfSubject(services.image(), subject))
      subjectsByTopic.getOrInsert(topic, []).push(subject);
  }
  const usages = await usage.scan([...subjectsByTopic.keys()]);
  const subjects = [...subjectsByTopic.values()];
  const refusal = (reason: string): RegistryError =>
    new RegistryError("notPermitted", `${reason} ${purposeOfForce}, add force=true.`);
  const nameOf = (topic: string): string => (caller.may("DESCRIBE", "TOPIC", topic) ? `topic ${topic}` : "a topic");
  for (const [at, { topic, tally }] of usages.entries()) {
    const versions = subjects[at]?.flatMap((subject) => bySubject.get(subject) ?? []);
    const used = versions?.find((each) => recordsUsing(tally, each) > 0 && !staysWithTopic(each, topic));
    if (used === undefined) continue;
    const what = `version ${used.version} of subject '${used.subject}'`;
    throw refusal(`Retained records of ${nameOf(topic)} use ${what} (id ${used.id}), and would become unreadable.`);
  }
  const partial = usages.find(({ gap }) => gap !== null);
  if (partial === undefined) return;
  throw refusal(`It is not known yet whether records of ${nameOf(partial.topic)} use the schema. ${partial.gap}`);
}
