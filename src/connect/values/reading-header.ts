/** The name of the header that says to which reading of its table a change event belongs (ADR 59). */
export const READING_HEADER = "__odradek.reading";
