/** The sizes, rates and groups of topics, added up over the brokers. */
import { eachStep, inSlices, type Steps } from "../../../../base/slices.ts";
import type { TopicImage } from "../../../broker/metadata/image.ts";
import { CONSUMER_OFFSETS } from "../../../broker/metadata/topic-names.ts";
import type { TopicActivity } from "../admin-types.ts";
import { type ListedGroup, listGroups } from "../kafka/groups.ts";
import type { Session } from "../kafka/session.ts";
import type { TopicFigures } from "../monitor/activity.ts";
import type { HistoryReader } from "../monitor/history-reader.ts";
import { rounded } from "../monitor/rates.ts";

/** `records` is for sorting: it is not read after the acknowledged writes, as an offset request is. */
export type ActivityOf = (topic: TopicImage) => TopicActivity & { readonly records: number | null };

export const noActivity: TopicActivity = {
  sizeBytes: null,
  groups: null,
  recordsInPerSecond: null,
  bytesInPerSecond: null,
  bytesOutPerSecond: null,
};

const WORK = "topic listing";

/** Null asks for all topics. */
export async function topicActivity(
  session: Session,
  history: HistoryReader,
  only: string | null,
): Promise<ActivityOf> {
  const { reports, missingBrokers } = await history.activity(session.liveBrokers, {
    of: "topics",
    names: only === null ? [] : [only],
  });
  const figures = new Map<string, TopicFigures>();
  const groupCounts = new Map<string, number>();
  function* addUp(): Steps {
    for (const { topics = [], readers = [] } of reports.values()) {
      yield* eachStep(topics, ([name, ...own]) => {
        const before = figures.get(name);
        figures.set(
          name,
          before === undefined ? own : (own.map((each, at) => each + (before[at] as number)) as TopicFigures),
        );
      });
      yield* eachStep(readers, ([groupId, ...names]) => {
        if (!session.may("DESCRIBE", "GROUP", groupId)) return;
        for (const name of names) groupCounts.set(name, (groupCounts.get(name) ?? 0) + 1);
      });
    }
  }
  await inSlices(session.services.clock, WORK, addUp());
  const maySeeFigures = session.may("DESCRIBE", "CLUSTER");
  const hasAllRates = reports.values().every(({ lacksRates }) => !lacksRates);
  const unmeasured = [...reports].flatMap(([id, { readers }]) => (readers === undefined ? [id] : []));
  const hasAllGroups = missingCoordinators(session, [...missingBrokers, ...unmeasured]).length === 0;
  return ({ name, partitions }) => {
    const groups = hasAllGroups ? (groupCounts.get(name) ?? 0) : null;
    const own = figures.get(name);
    if (own === undefined || own[0] !== partitions.size) return { ...noActivity, groups, records: null };
    const [, records, sizeBytes, recordsIn, bytesIn, bytesOut] = own;
    if (!maySeeFigures) return { ...noActivity, groups, records };
    if (!hasAllRates) return { ...noActivity, groups, records, sizeBytes };
    return {
      groups,
      records,
      sizeBytes,
      recordsInPerSecond: rounded(recordsIn),
      bytesInPerSecond: rounded(bytesIn),
      bytesOutPerSecond: rounded(bytesOut),
    };
  };
}

/** The groups that the caller may describe, and that had an offset in the topic at the last lag measurement. */
export async function readersOf(
  session: Session,
  history: HistoryReader,
  topic: string,
): Promise<{ groups: ListedGroup[]; missingBrokers: number[] }> {
  const [activity, listed] = await Promise.all([
    history.activity(session.liveBrokers, { of: "topics", names: [topic] }),
    listGroups(session),
  ]);
  const ids = new Set(activity.reports.values().flatMap(({ readers = [] }) => readers.map(([id]) => id)));
  const groups: ListedGroup[] = [];
  const steps = eachStep(listed.groups, (group) => {
    if (ids.has(group.id) && session.may("DESCRIBE", "GROUP", group.id)) groups.push(group);
  });
  await inSlices(session.services.clock, WORK, steps);
  const missing = new Set([...activity.missingBrokers, ...listed.missingBrokers]);
  return { groups, missingBrokers: missingCoordinators(session, [...missing]) };
}

function missingCoordinators({ image }: Session, missingBrokers: readonly number[]): number[] {
  const partitions = [...(image.topicsByName.get(CONSUMER_OFFSETS)?.partitions.values() ?? [])];
  return missingBrokers.filter((id) => partitions.some(({ leader }) => leader === id));
}
