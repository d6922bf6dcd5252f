/** The users and the dynamic settings of a restore, which it adds only on request. */
import type { Client } from "../../../client/client.ts";
import { type DynamicSettings, type Manifest, type ScramUser, timeText } from "../archive/format.ts";
import { planDynamicSettings, type SettingsPlanning } from "../dynamic-settings.ts";
import { BackupError } from "../errors.ts";
import { planUsers } from "../users.ts";
import type { Wanted } from "./selection.ts";

export interface ExtrasPlan {
  readonly users: readonly ScramUser[];
  readonly dynamicSettings: readonly DynamicSettings[];
}

/** @throws BackupError if the backup lacks what is wanted */
export async function planExtras(
  client: Client,
  backup: Manifest,
  wanted: Wanted,
  planning: SettingsPlanning,
): Promise<ExtrasPlan> {
  function part<Item>(isWanted: boolean | undefined, items: Item[] | undefined, flag: string): Item[] {
    if (!isWanted) return [];
    if (items === undefined)
      throw new BackupError(`The backup of ${timeText(backup.timeMs)} was taken without ${flag}.`);
    return items;
  }
  const users = part(wanted.hasUsers, backup.users, "--users");
  const settings = part(wanted.hasDynamicSettings, backup.dynamicSettings, "--broker-settings");
  return {
    users: users.length === 0 ? [] : await planUsers(client, users, planning.problems),
    dynamicSettings: settings.length === 0 ? [] : await planDynamicSettings(client, settings, planning),
  };
}
