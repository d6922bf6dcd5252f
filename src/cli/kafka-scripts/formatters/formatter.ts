/** Finds the formatter that `--formatter` names. */

import type { ToolContext } from "../../frame/context.ts";
import { ToolError } from "../../frame/tool.ts";
import { defaultFormatter, type Formatter } from "./default-formatter.ts";
import { isSchemaDeserializer, isSchemaFormatter } from "./schema-classes.ts";

const PACKAGE = "org.apache.kafka.tools.consumer.";

/** The names before Kafka 4.0. */
const OLD_PREFIX =
  /^kafka\.(tools\.|coordinator\.group\.GroupMetadataManager\$|coordinator\.transaction\.TransactionLog\$)/;

export async function formatterOf(
  className: string | undefined,
  properties: ReadonlyMap<string, string>,
  context: ToolContext,
): Promise<Formatter> {
  const name = className?.replace(PACKAGE, "").replace(OLD_PREFIX, "") ?? "DefaultMessageFormatter";
  const deserializers = [properties.get("key.deserializer"), properties.get("value.deserializer")];
  const namesRegistry = properties.has("schema.registry.url") || deserializers.some(isSchemaDeserializer);
  if (isSchemaFormatter(className) || (name === "DefaultMessageFormatter" && namesRegistry)) {
    const { schemaFormatter } = await import("./schema-formatter.ts");
    return schemaFormatter(properties, isSchemaFormatter(className), context);
  }
  // LoggingMessageFormatter also logs each record at INFO, which Kafka's tools do not print.
  if (name === "DefaultMessageFormatter" || name === "LoggingMessageFormatter") return defaultFormatter(properties);
  if (name === "NoOpMessageFormatter") return () => {};
  const { coordinatorFormatters } = await import("./coordinator-formatters.ts");
  const formatter = coordinatorFormatters.get(name);
  if (formatter !== undefined) return formatter;
  const names = ["DefaultMessageFormatter", "NoOpMessageFormatter", ...coordinatorFormatters.keys()].join(", ");
  throw new ToolError(
    `The Java class ${className} cannot be loaded here; --formatter takes these of ${PACKAGE.slice(0, -1)}: ${names}.`,
  );
}
