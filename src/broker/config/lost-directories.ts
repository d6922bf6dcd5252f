/** The setting with which an operator gives up a log directory, and with it the records that only it had. */

export const LOST_DIRECTORIES_SETTING = "odradek.lost.directory.ids";

export function lostDirectoryIds(value: string): string[] {
  return value.split(",").flatMap((id) => id.trim() || []);
}
