/** The headers that consumers, Connect, Streams and share groups add to a failed record. The console uses this too. */

/** The prefixes of the headers `topic` and `partition`: of Spring and our client, share groups, Connect and Streams. */
export const originPrefixes: readonly string[] = [
  "kafka_dlt-original-",
  "__dlq.errors.",
  "__connect.errors.",
  "__streams.errors.",
];

export const originTopicHeaders: ReadonlySet<string> = new Set(originPrefixes.map((prefix) => `${prefix}topic`));

/** Whether the header has an error's message or stack trace, which can quote any field. A class name cannot. */
export const canQuoteRecord = (name: string): boolean =>
  /exception|stack.?trace|errors?.?message|^dead-letter-(reason|cause)$/i.test(name) &&
  !/(fqcn|class.name)$|^__(streams\.errors\.exception|dlq\.errors\.message)$/.test(name);
