/** The settings with which a JDBC or an Iceberg sink has its worker compare the copies with their source. */
import type { Settings } from "../api/settings.ts";

export const COMPARE_SOURCE = "odradek.compare.source";

export const compareSettings = {
  [COMPARE_SOURCE]: {
    type: "string",
    default: "",
    doc: "The name of a change capture source in the same group of workers. If set, the copies are regularly compared with its tables.",
  },
  "odradek.compare.interval.ms": {
    type: "long",
    default: 86_400_000,
    min: 1000,
    doc: "The time between two comparisons of a table.",
  },
  "odradek.compare.rows.per.second": {
    type: "int",
    default: 20_000,
    min: 1000,
    doc: "The most rows that a comparison reads in a second, from the source and the copy together.",
  },
  "odradek.compare.wait.ms": {
    type: "int",
    default: 30_000,
    min: 100,
    doc: "How long a change may take to reach its topic, beyond the lag that the source reports.",
  },
  "odradek.compare.ignore.columns": {
    type: "list",
    default: [],
    doc: "Columns that are not compared, such as one that a transform fills with the time.",
  },
} as const satisfies Settings;
