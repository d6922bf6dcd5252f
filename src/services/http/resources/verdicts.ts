/** The verdicts that the coordinators have reached, checked against the lag of this moment. */
import { KafkaError } from "../../../../protocol/errors.ts";
import type { ApplicationOverview, GroupStall } from "../../../broker/apis/handler/cluster-status.ts";
import type { Verdict } from "../admin-types.ts";
import type { ListedGroup } from "../kafka/groups.ts";
import type { PartitionLag } from "../kafka/lag.ts";
import type { Session } from "../kafka/session.ts";
import type { GroupReport } from "../monitor/activity.ts";
import type { HistoryReader } from "../monitor/history-reader.ts";
import { currentVerdict, plainVerdict } from "../monitor/progress.ts";

export type VerdictOf = (groupId: string, lags: readonly PartitionLag[]) => Verdict;

/** A page of groups does not wait longer for a broker that hangs. It then has the last known stalls. */
const STALLS_WAIT_MS = 1_500;

type Stalls = ReadonlyMap<string, GroupStall>;

/** Longer than the status waits for a broker. */
const APPLICATIONS_WAIT_MS = 6_000;

/** @throws KafkaError */
export async function applicationsOf({ services }: Session): Promise<ApplicationOverview> {
  const overview = await services.status?.applications(APPLICATIONS_WAIT_MS);
  if (overview !== undefined) return overview;
  throw new KafkaError("REQUEST_TIMED_OUT", "The brokers have not reported their groups and connectors in time.");
}

/** The groups that have the finding `group-stalled` in the cluster's status. */
export async function stallsOf({ services }: Session): Promise<Stalls> {
  return (await services.status?.applications(STALLS_WAIT_MS))?.stalls ?? new Map();
}

/** A trend covers all topics of its group, so the caller must be allowed to describe them all. */
export function visibleVerdict(session: Session, id: string, report: GroupReport | undefined, stalls: Stalls): Verdict {
  const mayDescribe = (topic: string): boolean => session.may("DESCRIBE", "TOPIC", topic);
  const stall = stalls.get(id);
  if (stall !== undefined && mayDescribe(stall.topic)) {
    const { topic, partition, offset, sinceMs, count } = stall;
    return { ...plainVerdict("stalled"), stall: { topic, partition, offset, sinceMs, count } };
  }
  return report?.topics.every(mayDescribe) ? report.verdict : plainVerdict("unknown");
}

export async function verdictsOf(
  session: Session,
  history: HistoryReader,
  groups: readonly ListedGroup[],
): Promise<VerdictOf> {
  const asked = Array.from(
    Map.groupBy(groups, ({ coordinator }) => coordinator),
    ([coordinator, own]) => history.activity([coordinator], { of: "groups", names: own.map(({ id }) => id) }),
  );
  const [stalls, activities] = await Promise.all([stallsOf(session), Promise.all(asked)]);
  const reports = activities.flatMap((each) => [...each.reports.values()]);
  const byId = new Map(reports.flatMap((report) => report.groups ?? []).map((group) => [group.id, group]));
  return (groupId, lags) => {
    const report = byId.get(groupId);
    const measured = visibleVerdict(session, groupId, report, stalls);
    return currentVerdict(measured, lags, report?.offsetSum, report?.partitionCount);
  };
}
