/** The scripts in `bin/`, without their `.sh`. */
import type { ToolContext } from "../../frame/context.ts";

export function scriptNames(tools: ToolContext["tools"]): string[] {
  const names = Object.keys(tools).filter((name) => tools[name]?.own !== true);
  return ["storage", ...names].map((name) => tools[name]?.script ?? `kafka-${name}`);
}
