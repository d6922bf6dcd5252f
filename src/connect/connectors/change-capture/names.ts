/** Makes names valid for Kafka and for Avro, as Debezium does. */

import type { RecordConfig } from "./record-settings.ts";
import { qualifiedName, type TableName } from "./table-filter.ts";
import type { BlindSpot } from "./tables.ts";

export function topicOf(table: TableName, config: RecordConfig): string {
  const name = [config["topic.prefix"], table.schema, table.name].join(config["topic.delimiter"]);
  return name.replace(/[^\w.-]/g, "_").slice(0, 249);
}

/** Rows of two tables with equal keys would replace each other in a compacted topic, or in a sink. */
export function sharedTopics(tables: readonly TableName[], config: RecordConfig): BlindSpot[] {
  return [...Map.groupBy(tables, (table) => topicOf(table, config))].flatMap(([topic, sharing]) => {
    if (sharing.length === 1) return [];
    const names = sharing.slice(0, 2).map((table) => JSON.stringify(qualifiedName(table)));
    const reason = `${names.join(" and ")} share the topic ${topic}`;
    return { tables: sharing, reason, remedy: "Rename or exclude one of them", isTotal: true };
  });
}

/** For the warnings of `validate`. */
export function blindSpotWarnings(spots: readonly BlindSpot[]): string[] {
  return spots.flatMap(({ tables: [first, ...others], reason, remedy }) => {
    const more = others.length > 0 ? ` and ${others.length} more` : "";
    return first === undefined ? [] : `Table ${qualifiedName(first)}${more}: ${reason}. ${remedy}`;
  });
}
