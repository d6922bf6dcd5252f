/**
 * The metrics of the mirror partitions that this broker leads, and of the mirrors that it coordinates; none without
 * a mirror.
 */
import type { MirrorHealth, Mirrors, TopicLag } from "../../broker/apis/handler/mirrors.ts";
import { type Family, sample } from "../../common/http/exposition.ts";

export function mirrorMetrics(mirrors: Mirrors | undefined): Family[] {
  return [...topicMetrics(mirrors?.lags() ?? []), ...coordinatorMetrics(mirrors?.health() ?? [])];
}

function coordinatorMetrics(all: readonly MirrorHealth[]): Family[] {
  if (all.length === 0) return [];
  const gauge = (name: string, help: string, value: (health: MirrorHealth) => number | null): Family => ({
    name: `odradek_mirror_${name}`,
    type: "gauge",
    help,
    samples: all.flatMap((health) => {
      const known = value(health);
      return known === null ? [] : [sample(known, { mirror: health.mirror })];
    }),
  });
  return [
    gauge(
      "offsets_lag_seconds",
      "Time since the groups' offsets were last copied without a failure.",
      (each) => each.offsetsLagSeconds,
    ),
    gauge(
      "unfollowed_groups",
      "Groups whose offsets are not copied, because they have members here or are further than on the source.",
      (each) => each.unfollowedGroups,
    ),
    gauge(
      "errors",
      "Failures of the last round to follow topics, settings, offsets, ACLs, users or quotas.",
      (each) => each.errors,
    ),
    gauge(
      "recovery_point_age_seconds",
      "Age of the last recovery point that this cluster has whole; -1 without one.",
      (each) => each.recoveryPointAgeSeconds ?? -1,
    ),
    gauge(
      "certificate_expiry_timestamp_seconds",
      "When the mirror's client certificate, or its last CA for the source, expires.",
      (each) => each.certificateEndMs && each.certificateEndMs / 1_000,
    ),
  ];
}

function topicMetrics(lags: readonly TopicLag[]): Family[] {
  if (lags.length === 0) return [];
  const family = (name: string, help: string, value: (lag: TopicLag) => number): Family => ({
    name: `odradek_mirror_${name}`,
    type: name.endsWith("_total") ? "counter" : "gauge",
    help,
    samples: lags.map((lag) => sample(value(lag), { mirror: lag.mirror, topic: lag.topic })),
  });
  return [
    family(
      "lag_records",
      "Offsets that the source was last seen to have, and the copy has not committed.",
      (lag) => lag.lagRecords,
    ),
    family("lag_seconds", "Time since the copy last had everything that the source had.", (lag) => lag.lagSeconds),
    family("paused", "1 while the topic is paused, by an operator or by a check that failed.", (lag) =>
      Number(lag.isPaused),
    ),
    family("source_missing", "1 while the source says that the topic does not exist.", (lag) => Number(lag.isMissing)),
    family(
      "state_missing",
      "1 while `__odradek_mirrors` is not loaded or lacks the topic, so that nothing is copied.",
      (lag) => Number(lag.lacksState),
    ),
    family(
      "missed_records_total",
      "Offsets that the source deleted before they were copied.",
      (lag) => lag.missedRecords,
    ),
    family("copied_bytes_total", "Bytes appended from the source.", (lag) => lag.copiedBytes),
  ];
}
