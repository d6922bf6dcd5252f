/** Parts of messages. */

const NAMES_SHOWN_MAX = 5;

/** `count`: how many names there are, if the caller has kept only the first ones. */
export function listed(names: readonly string[], count: number = names.length): string {
  const shown = names.slice(0, NAMES_SHOWN_MAX);
  return count > shown.length ? `${shown.join(", ")} and ${count - shown.length} more` : shown.join(", ");
}
