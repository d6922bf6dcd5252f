/** The topics that `--topic` or `--include` names. */
import type { Topics } from "../../../client/consumer/subscription.ts";
import { javaPattern } from "../common/topic-pattern.ts";

export function subscriptionOf({ topic, include }: Record<"topic" | "include", string | undefined>): Topics {
  if (include === undefined) return [topic ?? ""];
  const pattern = javaPattern(include);
  return { matches: (name) => pattern.test(name), pattern: () => String(pattern) };
}
