/** Times in ISO 8601. */

/** As `Date.parse`, but NaN for a day such as February 30, which that takes for a day in March. */
export function parseIsoTime(text: string): number {
  const day = text.slice(0, /^[+-]/.test(text) ? "+YYYYYY-MM-DD".length : "YYYY-MM-DD".length);
  return new Date(day).toJSON()?.startsWith(day) ? Date.parse(text) : Number.NaN;
}
