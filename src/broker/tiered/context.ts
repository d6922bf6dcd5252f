/** What the parts of tiered storage share. */
import type { Clock, Logger, Random } from "../../../base/ports.ts";
import type { LiveConfig } from "../config/live.ts";
import { ReplicationQuota } from "../partition/replication-quota.ts";
import type { MetadataTopic } from "./metadata/metadata-topic.ts";
import type { Author } from "./metadata/records.ts";
import type { MonitoredStore } from "./monitored-store.ts";

export interface TierContext {
  readonly nodeId: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly config: LiveConfig;
  readonly store: MonitoredStore;
  readonly metadata: MetadataTopic;
  /** False while a copy of this node may be running: see twin-watch.ts. */
  readonly mayDelete: () => boolean;
  readonly isStopped: () => boolean;
}

export const authorOf = ({ nodeId, clock }: TierContext): Author => ({
  brokerId: nodeId,
  eventTimestampMs: clock.nowMs(),
});

export function copyQuota({ clock, config }: TierContext): ReplicationQuota {
  return new ReplicationQuota(clock, {
    get rate() {
      return config.get("remote.log.manager.copy.max.bytes.per.second");
    },
    windowMs: config.get("remote.log.manager.copy.quota.window.size.seconds") * 1_000,
    windows: config.get("remote.log.manager.copy.quota.window.num"),
  });
}

export function fetchQuota({ clock, config }: TierContext): ReplicationQuota {
  return new ReplicationQuota(clock, {
    get rate() {
      return config.get("remote.log.manager.fetch.max.bytes.per.second");
    },
    windowMs: config.get("remote.log.manager.fetch.quota.window.size.seconds") * 1_000,
    windows: config.get("remote.log.manager.fetch.quota.window.num"),
  });
}
