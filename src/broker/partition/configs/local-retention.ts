/** How much of a tiered topic stays on the local disk. */
import type { RetentionLimits } from "../../../../storage/log/retention.ts";
import type { LiveConfig } from "../../config/live.ts";

/** `local.retention.*`, where -2 stands for the total retention. */
export function localRetentionOf(config: LiveConfig, topic: string): RetentionLimits {
  const settings = config.topic(topic);
  const [ms, bytes] = [settings.get("local.retention.ms"), settings.get("local.retention.bytes")];
  return {
    retentionMs: ms === -2 ? settings.get("retention.ms") : ms,
    retentionBytes: bytes === -2 ? settings.get("retention.bytes") : bytes,
  };
}
