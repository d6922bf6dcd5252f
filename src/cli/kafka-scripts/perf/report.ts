/** Number and date formats of the perf tests, as Java prints them. */
import { ToolError } from "../../frame/tool.ts";

export const MIB = 1024 * 1024;

/** The totals, in the table of `--print-metrics`. Java's client has many more metrics. */
export function metricsTable(group: string, clientId: string, totals: Readonly<Record<string, number>>): string {
  const rows = Object.entries(totals).map(
    ([name, total]) => [`${group}:${name}:{client-id=${clientId}}`, total] as const,
  );
  const width = Math.max(...rows.map(([name]) => name.length));
  const lines = rows.map(([name, total]) => `${name.padEnd(width)} : ${total.toFixed(3)}`).sort();
  return `\n${"Metric Name".padEnd(width)}   Value\n${lines.join("\n")}`;
}

const dateFields: Readonly<Record<string, (date: Date) => number>> = {
  y: (date) => date.getFullYear(),
  M: (date) => date.getMonth() + 1,
  d: (date) => date.getDate(),
  H: (date) => date.getHours(),
  h: (date) => date.getHours() % 12 || 12,
  m: (date) => date.getMinutes(),
  s: (date) => date.getSeconds(),
  S: (date) => date.getMilliseconds(),
};

/** The numeric fields and quoted text of a SimpleDateFormat pattern, in local time. @throws ToolError for others */
export function dateFormatter(pattern: string): (ms: number) => string {
  const format = (ms: number): string =>
    pattern.replace(/'([^']*)'|([A-Za-z])\2*/g, (field, quoted: string | undefined, letter: string) => {
      if (quoted !== undefined) return quoted || "'";
      const value = /^MMM/.test(field) ? undefined : dateFields[letter]?.(new Date(ms));
      if (value === undefined) {
        throw new ToolError(
          `--date-format does not support ${field}; use the numeric fields y, M, d, H, h, m, s and S.`,
        );
      }
      return String(field === "yy" ? value % 100 : value).padStart(field.length, "0");
    });
  format(0);
  return format;
}
