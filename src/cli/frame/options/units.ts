/** Durations and sizes with a unit, such as `7d` and `10GB`, in flags and in the values of settings. */
import type { SettingUnit } from "../../../services/http/admin-types.ts";
import { plainSettingValue, plainValue } from "../../../services/http/setting-units.ts";
import { UsageError } from "./syntax.ts";

function withUsageError(convert: () => string): string {
  try {
    return convert();
  } catch (cause) {
    throw cause instanceof RangeError ? new UsageError(cause.message) : cause;
  }
}

/** A plain number stays as it is. @throws UsageError */
export const plainNumber = (name: string, unit: SettingUnit, text: string): string =>
  withUsageError(() => plainValue(name, unit, text));

/** The value as Kafka takes it. @throws UsageError */
export const plainSetting = (name: string, text: string): string => withUsageError(() => plainSettingValue(name, text));

/** For a flag that needs a unit, because a plain number could be in any. @throws UsageError */
export function durationMs(flag: string, text: string): number {
  const ms = /^\d.*[a-z]$/i.test(text) ? Number(plainNumber(`--${flag}`, "ms", text)) : 0;
  if (ms > 0 && Number.isSafeInteger(ms)) return ms;
  throw new UsageError(`--${flag} takes a duration such as 90s, 5m, 12h or 30d.`);
}
