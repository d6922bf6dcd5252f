/** What the name of a retry topic, PREFIX.TOPIC.retry-N, says about its records. */

/** The topics that it may be a retry topic of: both the prefix and the topic can have dots. Empty for other names. */
export function sourcesOfRetryTopic(topic: string): string[] {
  const parts = /^(.{1,249})\.retry-\d+$/.exec(topic)?.[1]?.split(".") ?? [];
  return parts.slice(1).map((_, index) => parts.slice(index + 1).join("."));
}
