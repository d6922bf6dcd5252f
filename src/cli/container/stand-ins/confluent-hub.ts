/** `confluent-hub install`, which the commands of Connect services run before the worker. It downloads nothing. */
import { ConfigError } from "../../../common/files/config-error.ts";
import type { Outcome, ProgramParts } from "../programs.ts";

/** The components that the worker has built in, with what it lacks of each. */
const builtIn: ReadonlyMap<string, string> = new Map([
  ["confluentinc/kafka-connect-avro-converter", ""],
  ["confluentinc/kafka-connect-elasticsearch", ""],
  ["confluentinc/kafka-connect-http", ""],
  ["confluentinc/kafka-connect-jdbc", ", but only the sink, for PostgreSQL and MySQL"],
  ["confluentinc/kafka-connect-json-schema-converter", ""],
  ["confluentinc/kafka-connect-protobuf-converter", ""],
  ["confluentinc/kafka-connect-s3", ""],
  ["debezium/debezium-connector-mysql", ""],
  ["debezium/debezium-connector-postgresql", ""],
  ["iceberg/iceberg-kafka-connect", ""],
]);

export function confluentHub([action, ...args]: readonly string[], { terminal }: ProgramParts): Outcome {
  const isValue = (at: number): boolean => /^--(component-dir|worker-configs)$/.test(args[at - 1] ?? "");
  const components = args.filter((word, at) => !word.startsWith("-") && !isValue(at));
  if (action !== "install" || components.length === 0) {
    throw new ConfigError("Usage: confluent-hub install [--no-prompt] OWNER/NAME:VERSION");
  }
  for (const component of components) {
    const lacks = builtIn.get(component.replace(/:[^:]*$/, ""));
    if (lacks === undefined) {
      throw new ConfigError(
        `Cannot install ${component}: Odradek's worker runs no Java classes. Keep Confluent's image for this service.`,
      );
    }
    terminal.print(`Not installing ${component}: Odradek's worker has its own${lacks}.\n`);
  }
  return 0;
}
