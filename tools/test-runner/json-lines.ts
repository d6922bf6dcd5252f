/** A record of runs, with one JSON object in each line. It is only appended to, so processes can share it. */
import { appendFileSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { dirname } from "node:path";

/** A corrupt line is ignored, like the beginning of a line that a full disk has left. */
export function readJsonLines<Entry>(path: string): Entry[] {
  const lines = existsSync(path) ? (readFileSync(path, "utf8").match(/^\{.*\}$/gm) ?? []) : [];
  return lines.flatMap((line) => {
    try {
      return [JSON.parse(line)];
    } catch {
      return [];
    }
  });
}

export function appendJsonLine(path: string, entry: object): void {
  mkdirSync(dirname(path), { recursive: true });
  appendFileSync(path, `\n${JSON.stringify(entry)}`);
}
