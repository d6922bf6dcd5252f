/** The users and the dynamic settings of a restore, which it adds only on request, except the configs of groups. */

import type { Client } from "../../../client/client.ts";
import { isDenied } from "../../cluster-state/entries.ts";
import { type DynamicSettings, type Manifest, type ScramUser, timeText } from "../archive/format.ts";
import { planDynamicSettings, type SettingsPlanning } from "../dynamic-settings.ts";
import { BackupError } from "../errors.ts";
import { planUsers } from "../users.ts";
import { groupsIn } from "./cluster-state.ts";
import type { Wanted } from "./selection.ts";
import { isWanted } from "./selection.ts";

export interface ExtrasPlan {
  readonly users: readonly ScramUser[];
  readonly dynamicSettings: readonly DynamicSettings[];
}

/** With --topics, only the groups of those topics get their configs. */
function groupConfigsOf(backup: Manifest, wanted: Wanted): DynamicSettings[] {
  const readers = groupsIn(backup).filter(({ offsets }) => offsets.some(({ topic }) => isWanted(topic, wanted)));
  const ids = new Set(readers.map(({ groupId }) => groupId));
  return (backup.groupConfigs ?? [])
    .filter(({ name }) => wanted.topics === null || ids.has(name))
    .map((each) => ({ type: "group", ...each }));
}

/** @throws BackupError if the backup lacks what is wanted */
export async function planExtras(
  client: Client,
  backup: Manifest,
  wanted: Wanted,
  planning: SettingsPlanning,
): Promise<ExtrasPlan> {
  function part<Item>(isAsked: boolean | undefined, items: Item[] | undefined, flag: string): Item[] {
    if (!isAsked) return [];
    if (items === undefined)
      throw new BackupError(`The backup of ${timeText(backup.timeMs)} was taken without ${flag}.`);
    return items;
  }
  const users = part(wanted.hasUsers, backup.users, "--users");
  const settings = wanted.hasDynamicSettings
    ? part(true, backup.dynamicSettings, "--broker-settings")
    : groupConfigsOf(backup, wanted);
  const noneIfDenied = (failure: unknown): [] => {
    if (wanted.hasDynamicSettings || !isDenied(failure)) throw failure;
    planning.problems.push(
      "The group configs are not restored: that needs DescribeConfigs and AlterConfigs on the groups.",
    );
    return [];
  };
  return {
    users: users.length === 0 ? [] : await planUsers(client, users, planning.problems),
    dynamicSettings:
      settings.length === 0 ? [] : await planDynamicSettings(client, settings, planning).catch(noneIfDenied),
  };
}
