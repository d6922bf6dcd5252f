/** Parses the `--state` and `--type` filters of the commands that list groups. */
import { ToolError } from "../../frame/tool.ts";

export function parseFilter(
  flag: string,
  text: string | undefined,
  known: readonly string[],
): (value: string) => boolean {
  if (!text) return () => true;
  const wanted = text.split(",").map((word) => spelledAs(known, word));
  if (wanted.includes(undefined))
    throw new ToolError(`Invalid value '${text}' for --${flag}: expected any of ${known.join(", ")}.`);
  return (value) => wanted.includes(value);
}

export function spelledAs(known: readonly string[], word: string): string | undefined {
  return known.find((each) => each.toLowerCase() === word.trim().toLowerCase());
}
