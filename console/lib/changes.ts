/** An edit sends only what the user has changed, so that it undoes no change that was made elsewhere meanwhile. */

/** The outcome of an edit that would have no effect. */
export const NOTHING_CHANGED = "Nothing was changed";

/** The members of `edited` that differ from what the form has shown; null if there is none. */
export function changesIn<Values extends object>(edited: Values, shown: Partial<Values>): Partial<Values> | null {
  const changed = Object.entries(edited).filter(([name, value]) => value !== shown[name as keyof Values]);
  return changed.length === 0 ? null : (Object.fromEntries(changed) as Partial<Values>);
}
