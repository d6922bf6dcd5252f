/** The state of each connector from its worker, and the lag of a sink from its consumer group. */

import { compareText } from "../../../../base/compare-text.ts";
import { NO_WORKER } from "../../../broker/apis/handler/cluster-status.ts";
import { hideInline, inlineSecretsIn, isSecretName, redactorOf } from "../../../common/config/redaction.ts";
import { orElse } from "../../../common/http/errors.ts";
import type { ConnectorSummary, ConnectorTable, TaskTable } from "../connect-types.ts";
import { coordinatorOf, type StoredOffset, storedOffsets } from "../kafka/groups.ts";
import { measureLag, type TimestampCache, totalLag } from "../kafka/lag.ts";
import type { Session } from "../kafka/session.ts";
import { withCopyWarning } from "./copy-warnings.ts";
import { withoutQuotedRecords } from "./quoted-records.ts";
import type { Workers } from "./workers.ts";

/** Apache's workers send only the first three. */
interface Status {
  readonly state: string;
  readonly worker_id: string;
  readonly trace?: string;
  readonly last_error?: string;
  readonly warning?: string;
  readonly stalled_since?: number;
  readonly tables?: readonly TaskTable[];
  readonly comparisons?: readonly {
    readonly table: string;
    readonly result: string;
    readonly compared_at: number | null;
    readonly equal_at: number | null;
  }[];
  readonly metrics?: Readonly<Record<string, number>>;
}

const REPORTS_WAIT_MS = 1_000;

type Config = Readonly<Record<string, string>>;

interface Expanded {
  readonly info: { readonly config: Config; readonly type: string };
  readonly status: {
    readonly connector: Status;
    readonly tasks: readonly (Status & { readonly id: number })[];
    readonly group_prefix?: string;
  };
}

export async function summariesOf(
  workers: Workers,
  session: Session,
  cache: TimestampCache,
): Promise<ConnectorSummary[]> {
  const all = await workers.call<Record<string, Expanded>>("GET", "/connectors?expand=status&expand=info");
  // The other workers go on reporting the last state of a worker that is gone, until they take over its connectors.
  const reported = (await session.services.status?.applications(REPORTS_WAIT_MS))?.connectors ?? [];
  const isOrphan = (name: string, worker: string): boolean =>
    reported.some((each) => each.name === name && each.worker === worker && each.state === NO_WORKER);
  const summaries = Object.entries(all)
    .map(([name, expanded]) => {
      const { config } = expanded.info;
      const own = summaryOf(name, expanded);
      const hasNoWorker = own.state === "RUNNING" && isOrphan(name, expanded.status.connector.worker_id);
      const summary = hasNoWorker ? { ...own, state: NO_WORKER } : own;
      return withCopyWarning(session, withoutQuotedRecords(session, summary, config), config);
    })
    .sort((a, b) => compareText(a.name, b.name));
  const offsets = await Promise.all(summaries.map(({ group }) => offsetsOf(session, group).catch(orElse([]))));
  const lags = await measureLag(session, offsets, cache);
  return summaries.map((summary, at) => {
    if (summary.group === null) return summary;
    const own = lags[at] ?? [];
    const tables = summary.tables
      .filter(({ topic }) => session.may("DESCRIBE", "TOPIC", topic))
      .map((table) => ({ ...table, ...lagOf(own.filter(({ topic }) => topic === table.topic)) }));
    return { ...summary, ...lagOf(own), tables };
  });
}

function lagOf(lags: Parameters<typeof totalLag>[0]): Pick<ConnectorTable, "lag" | "lagSeconds" | "isMinimumAge"> {
  const { lag, lagSeconds, isMinimumAge } = totalLag(lags);
  return { lag, lagSeconds, ...(isMinimumAge && { isMinimumAge }) };
}

async function offsetsOf(session: Session, id: string | null): Promise<StoredOffset[]> {
  if (id === null || !session.may("DESCRIBE", "GROUP", id)) return [];
  return storedOffsets(session, { id, type: "consumer", state: "", coordinator: coordinatorOf(session, id) });
}

/** Apache's workers show a config's passwords, and their traces may quote them. */
function secretHiderOf(config: Config): (text: string | undefined) => string | null {
  const names = Object.keys(config).filter(
    (name) => isSecretName(name) || inlineSecretsIn(config[name] ?? "").length > 0,
  );
  const redact = redactorOf(config, names);
  return (text) => (typeof text === "string" ? hideInline(redact(text)) : null);
}

/** Each task of an Iceberg sink has a metric for each of its topics and tables. */
function tablesOf(tasks: readonly Status[]): ConnectorTable[] {
  const metrics = tasks.flatMap((task) => Object.entries(task.metrics ?? {}));
  return [...Map.groupBy(metrics, ([name]) => name)].flatMap(([name, all]) => {
    const [kind, topic, table] = name.split(" ");
    if (kind !== "iceberg-commit-ms" || topic === undefined || table === undefined) return [];
    return { topic, table, lastCommitMs: Math.max(...all.map(([, ms]) => ms)) || null, lag: null, lagSeconds: null };
  });
}

function summaryOf(name: string, { info: { config, type }, status }: Expanded): ConnectorSummary {
  const { connector, tasks, group_prefix = "" } = status;
  const shown = secretHiderOf(config);
  const failed = [connector, ...tasks].find(({ state }) => state === "FAILED");
  const behindMs = tasks.flatMap(({ metrics }) => metrics?.MilliSecondsBehindSource ?? []).filter((ms) => ms >= 0);
  return {
    name,
    className: config["connector.class"] ?? "",
    type,
    state: (failed ?? connector).state,
    ownState: connector.state,
    error: shown(failed?.trace ?? tasks.find((task) => task.last_error)?.last_error),
    tasks: tasks.map(({ id, state, worker_id, trace, last_error, warning, stalled_since, metrics, ...lists }) => ({
      id,
      state,
      worker: worker_id,
      error: shown(trace ?? last_error),
      warning: shown(warning),
      stalledSinceMs: stalled_since ?? null,
      dropped: metrics?.["total-records-skipped"] ?? 0,
      // Their details stay out, because the message of a failure may quote a value.
      comparisons: (lists.comparisons ?? []).map(({ table, result, compared_at, equal_at }) => ({
        table,
        result,
        comparedMs: compared_at,
        equalMs: equal_at,
      })),
      tables: (lists.tables ?? []).map((each) => ({
        ...each,
        reason: shown(each.reason) ?? "",
        remedy: shown(each.remedy ?? undefined),
      })),
    })),
    group: type === "sink" ? (config["consumer.override.group.id"] ?? `${group_prefix}connect-${name}`) : null,
    lag: null,
    lagSeconds: behindMs.length === 0 ? null : Math.round(Math.max(...behindMs) / 100) / 10,
    tables: type === "sink" ? tablesOf(tasks) : [],
  };
}
