/** Where the time of the median requests and of the slowest hundredth goes. */

export const STEPS = ["read", "validated", "roundBegun", "written", "durable", "replicated", "sent"] as const;

/** When a request passed each step, in milliseconds. 0 if it passed one before its last append. */
export type RequestTrace = Record<(typeof STEPS)[number], number>;

const TITLES = ["validated", "round begun", "written", "durable", "replicated", "sent"];

/** The time from each step to the next. They add up to the request's time in the node. */
function durationsOf(trace: RequestTrace): number[] {
  let reachedMs = trace.read;
  return STEPS.slice(1).map((step) => {
    const tookMs = Math.max(0, trace[step] - reachedMs);
    reachedMs += tookMs;
    return tookMs;
  });
}

/** A Markdown table of means, for the tenth of the requests around the median and for the slowest hundredth. */
export function traceTable(traces: readonly RequestTrace[]): string[] {
  const sorted = traces.toSorted((a, b) => a.sent - a.read - (b.sent - b.read)).map(durationsOf);
  const row = (title: string, from: number, to: number): string => {
    const group = sorted.slice(Math.floor(from * sorted.length), Math.ceil(to * sorted.length));
    const means = TITLES.map((_, step) => group.reduce((sum, each) => sum + (each[step] ?? 0), 0) / group.length);
    const total = means.reduce((sum, each) => sum + each, 0);
    return `| ${[title, ...[...means, total].map((ms) => ms.toFixed(2))].join(" | ")} |`;
  };
  return [
    `| ${traces.length} requests, ms until | ${TITLES.join(" | ")} | total |`,
    `|---|${"--:|".repeat(TITLES.length + 1)}`,
    row("Median", 0.45, 0.55),
    row("Slowest hundredth", 0.99, 1),
  ];
}
