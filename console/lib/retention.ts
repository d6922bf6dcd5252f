/** What a change of a setting would delete, by the rules of `odradek apply`. */
import type { Purged, RetentionPreview } from "../../src/services/http/admin-types.ts";
import type { Page, Setting, TopicSummary } from "../../src/services/http/api-types.ts";
import { EXPIRY_MARGIN_MS, type Threat, threatsOf } from "../../src/services/topic-policies/retention-threats.ts";
import { topicPath as pathOfTopic, request } from "./api.ts";
import { bytes, count, duration, plural, recordsAtMost, sum } from "./format.ts";
import { mayOnTopic } from "./permissions.tsx";

type Values = Record<string, string | undefined>;

/** `path` is that of a topic's or broker's settings. */
export async function settingsAt(path: string): Promise<Values> {
  const { items } = await request<Page<Setting>>("GET", `${path}?limit=1000`);
  return Object.fromEntries(items.map(({ name, value }) => [name, value ?? undefined]));
}

/** Null if the user may not see them. */
export async function visibleSettings(topic: string): Promise<Values | null> {
  return (await mayOnTopic("DESCRIBE_CONFIGS", topic)) ? settingsAt(`${pathOfTopic(topic)}/settings`) : null;
}

/** A broker's `log.retention.ms` is its topics' `retention.ms`, and overrides its minutes and hours. */
function asTopicDefaults(values: Values): Values {
  const named = Object.entries(values).map(([name, value]) => [name.replace(/^log\.(cleaner\.)?/, ""), value]);
  const minutes = Number(values["log.retention.minutes"] ?? 60 * Number(values["log.retention.hours"]));
  return { ...Object.fromEntries(named), "retention.ms": values["log.retention.ms"] ?? String(minutes * 60_000) };
}

/** Null if nothing is deleted. `value` is plain, without a unit, and undefined if the setting becomes unset. */
export async function lossBy(
  path: string,
  kind: "topic" | "broker",
  name: string,
  value: string | undefined,
): Promise<string | null> {
  const before = await settingsAt(path);
  const view = kind === "topic" ? (values: Values): Values => values : asTopicDefaults;
  const [threat] = threatsOf(view(before), view({ ...before, [name]: value }));
  if (threat === undefined) return null;
  if (kind === "broker")
    return `When ${threat.cause}, every topic without a value of its own can lose the records that this does not retain.`;
  const topicPath = path.replace(/\/settings$/, "");
  const loss = await topicLoss(topicPath, threat, name === "retention.ms" ? Number(value) : null);
  if (loss === null || !name.startsWith("retention.")) return loss;
  const query = `${name === "retention.ms" ? "retentionMs" : "retentionBytes"}=${Number(value)}`;
  const preview = await request<RetentionPreview>("GET", `${topicPath}/retention-preview?${query}`).catch(() => null);
  return `${loss} ${SEGMENTS_TEXT} ${effectText(preview)}`;
}

const GROUPS_NAMED_MAX = 5;
const SEGMENTS_TEXT = "Retention deletes whole segments, so records beyond it can stay for longer.";

/** The preview has neither the records that expire later, nor the partitions where a group has no offset. */
function effectText(preview: RetentionPreview | null): string {
  if (preview === null) return "Whether groups would lose unread records could not be checked.";
  const { groups, hasAllGroups } = preview;
  const losses = groups
    .slice(0, GROUPS_NAMED_MAX)
    .map(
      ({ id, records }) =>
        `Group ${id} has not committed up to ${plural(records, "record")} that could be deleted now.`,
    );
  if (groups.length > losses.length)
    losses.push(`The same holds for ${plural(groups.length - losses.length, "more group")}.`);
  if (!hasAllGroups) losses.push("Not all groups could be checked.");
  return [...losses, "Any group loses the records that it does not read in time."].join(" ");
}

async function topicLoss(path: string, { cause, beyond }: Threat, retentionMs: number | null): Promise<string | null> {
  const { name, records, sizeBytes } = await request<TopicSummary>("GET", path);
  if (records === 0) return null;
  const all = `the topic's records (${records === null ? "an unknown number" : `up to ${count(records)}`})`;
  if (beyond !== undefined && "bytes" in beyond) {
    const isTiered = (await settingsAt(`${path}/settings`))["remote.storage.enable"] === "true";
    if (!isTiered && (sizeBytes ?? Infinity) <= beyond.bytes) return null;
    return `Beyond ${bytes(beyond.bytes)} in a partition, the oldest of ${all} can be deleted.`;
  }
  if (retentionMs === null) return `When ${cause}, any of ${all} that this does not retain can be deleted.`;
  const kept = `Records expire after ${retentionMs < 1_000 ? `${retentionMs} ms` : duration(retentionMs)}.`;
  const preview = { dryRun: true, beforeTimestamp: Math.max(0, Date.now() + EXPIRY_MARGIN_MS - retentionMs) };
  // The preview needs the ACL Delete, and a leader for every partition.
  const mayPreview = await mayOnTopic("DELETE", name);
  const plan = mayPreview ? await request<Purged>("POST", `${path}/purge`, preview).catch(() => null) : null;
  if (plan === null) return `${kept} All older ones of ${all} can be deleted.`;
  const expiring = sum(plan.partitions.map((each) => each.records));
  if (expiring === 0 && beyond !== undefined) return null;
  return `${kept} That can delete ${recordsAtMost(expiring)} of ${count(records)} now or within an hour.`;
}
