/** Apart from `filter/`, so that a read without a filter loads none of that. */
import type { Filters } from "./types.ts";

/** Whether the query names any filter, even an empty one. */
export function hasFilters({ exactKey, text, regex, filter, since, until, key, value, header }: Filters): boolean {
  return (exactKey ?? text ?? regex ?? filter ?? since ?? until ?? key ?? value ?? header) !== undefined;
}
