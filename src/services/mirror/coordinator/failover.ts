/** A failover: makes the topics writable without the source, and says what that leaves behind. */
import type { TopicImage } from "../../../broker/metadata/image.ts";
import { firstNames } from "../context.ts";
import type { MirrorCommand, Promotion } from "../types.ts";
import { uncopiedKinds } from "./comparison.ts";
import { undoDemotion } from "./demotion.ts";
import { finish } from "./finish.ts";
import type { Mirror } from "./mirror.ts";
import { selected } from "./pauses.ts";
import { TIMEOUT_MS } from "./promotion.ts";
import { applyRewinds, rewindProblem } from "./rewinds.ts";

/** `missing`: by topic, the records that the source was seen to have beyond the copy; null if that is unknown. */
export function failoverWarnings(
  mirror: Mirror,
  missing: ReadonlyMap<string, number | null>,
  isWhole: boolean,
): string[] {
  const warnings: string[] = [];
  const add = (names: readonly string[], sentence: (names: string) => string): void => {
    if (names.length > 0) warnings.push(sentence(firstNames(names)));
  };
  add(isWhole ? [...mirror.topicErrors.keys()] : [], (names) => `Not copied, or not with all partitions: ${names}.`);
  add(
    [...missing].flatMap(([topic, count]) => (count === 0 ? [] : topic)),
    (names) =>
      `Behind the source: ${names}. A transaction that also wrote to other partitions may be half visible, and a group may be past input whose output is missing.`,
  );
  add(
    [...mirror.deletedAtSource].filter((topic) => missing.has(topic)),
    (names) => `The source had deleted ${names}, or hidden it. The copy stays.`,
  );
  const settings = mirror.context.state.get("mirror", mirror.name)?.settings;
  if (!isWhole && (settings?.acls || settings?.users))
    warnings.push("The mirror still follows the source, also in who has access. A failover without --topics ends it.");
  const rewinds = rewindProblem(mirror, new Set(missing.keys()));
  if (rewinds !== null) warnings.push(`${rewinds} Stop them, and reset their offsets.`);
  const errors = [...mirror.errors].flatMap(([step, error]) => (step === "source" ? [] : error));
  return [...warnings, ...errors, ...mirror.warnings.values()].flat();
}

export async function failOver(
  mirror: Mirror,
  command: Omit<Extract<MirrorCommand, { action: "failover" }>, "action">,
): Promise<Promotion> {
  const isWhole = command.topics === undefined;
  const chosen: TopicImage[] = selected(mirror, command.topics);
  const demoted = isWhole ? await undoDemotion(mirror) : [];
  await applyRewinds(mirror).catch(() => {}); // a warning names the groups that are left
  const promoted = await finish(mirror, chosen, command.timeoutMs ?? TIMEOUT_MS);
  const missing = new Map(promoted.map(({ topic, missingRecords }) => [topic, missingRecords]));
  return {
    name: mirror.name,
    topics: [...demoted, ...promoted],
    warnings: failoverWarnings(mirror, missing, isWhole),
    differences: promoted.length === 0 ? [] : uncopiedKinds(mirror),
  };
}
