/** The node's log: one line for each event, as text or as a JSON object, with time, level and component. */
import type { Clock, LogFormat, Logger } from "../../../base/ports.ts";

export const logLevels = ["debug", "info", "warn", "error", "silent"] as const;
export type LogLevel = (typeof logLevels)[number];

/** The component of lines that belong to the node as a whole. */
export const ROOT_COMPONENT = "server";

export interface LogEvent {
  readonly timeMs: number;
  readonly level: LogLevel;
  readonly component: string;
  readonly message: string;
}

/** `write` receives whole lines. Child loggers share the levels and the format of their parent. */
export function lineLogger(initialLevel: LogLevel, clock: Clock, write: (line: string) => void): Logger {
  let threshold = logLevels.indexOf(initialLevel);
  /** Of the components that have a level of their own; null while none has. */
  let ownThresholds: Map<string, number> | null = null;
  let format = textLine;
  const setLevel = (to: LogLevel, ofComponents: ReadonlyMap<string, LogLevel> = new Map()): void => {
    threshold = logLevels.indexOf(to);
    const own = Array.from(ofComponents, ([component, level]) => [component, logLevels.indexOf(level)] as const);
    ownThresholds = own.length === 0 ? null : new Map(own);
  };
  const setFormat = (to: LogFormat): void => {
    format = to === "json" ? jsonLine : textLine;
  };
  const child = (component: string): Logger => {
    const at = (level: LogLevel) => {
      const severity = logLevels.indexOf(level);
      return (message: string): void => {
        if (severity < (ownThresholds?.get(component) ?? threshold)) return;
        write(format({ timeMs: clock.nowMs(), level, component, message }));
      };
    };
    return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error"), setLevel, setFormat, child };
  };
  return child(ROOT_COMPONENT);
}

function textLine({ timeMs, level, component, message }: LogEvent): string {
  return `${localTime(timeMs).replace("T", " ")} ${level.padEnd(5)} [${component}] ${printable(message)}\n`;
}

export function jsonLine({ timeMs, level, component, message }: LogEvent): string {
  const json = JSON.stringify({ time: localTime(timeMs), level, component, message });
  // JSON allows these unescaped, but terminals interpret them and some log shippers split lines at them.
  return `${json.replace(/[\x7f-\x9f\u2028\u2029]/g, (control) => `\\u${hex(control, 4)}`)}\n`;
}

/** Messages contain names that clients chose. Such a name must not forge a log line or control a terminal. */
function printable(message: string): string {
  return (
    message
      .replace(/\r?\n/g, "\n    ")
      // biome-ignore lint/suspicious/noControlCharactersInRegex: these are the characters to escape.
      .replace(/[\0-\x08\x0b-\x1f\x7f-\x9f]/g, (control) => `\\x${hex(control, 2)}`)
  );
}

const hex = (character: string, digits: number): string => character.charCodeAt(0).toString(16).padStart(digits, "0");

/** RFC 3339 in the machine's time zone: 2026-03-01T09:30:00.250+01:00 */
function localTime(ms: number): string {
  const offsetMinutes = -new Date(ms).getTimezoneOffset();
  const local = new Date(ms + offsetMinutes * 60_000).toISOString().slice(0, -1);
  const zone = new Date(Math.abs(offsetMinutes) * 60_000).toISOString().slice(11, 16);
  return `${local}${offsetMinutes < 0 ? "-" : "+"}${zone}`;
}
