/** One comparison that a user has asked for, in `odradek compare` itself or in a worker on its behalf. */
import { ConfigError } from "../api/errors.ts";
import type { RawConfig } from "../api/settings.ts";
import type { ConnectorOffset } from "../herder/herder.ts";
import { compare, type Result } from "./compare.ts";
import { openCopy, openSource, pipelineOf } from "./connectors.ts";
import type { Copy, Source } from "./sides.ts";

export interface ComparisonRequest {
  /** As named before any transform. Empty for all tables. */
  readonly topics: readonly string[];
  readonly ignoredColumns: readonly string[];
  /** How long the copy may be behind. Null for the default. */
  readonly waitMs: number | null;
  readonly differencesMax: number;
}

export interface ComparisonObserver {
  progress(status: string): void;
  warn(message: string): void;
  /** Called after each batch of rows. It throws to end the scan. */
  pace?(): Promise<void>;
}

const WAIT_MS = 30_000;

/** Both configs have their variables resolved. Errors may quote their secrets. @throws ConfigError */
export async function compareConnectors(
  sourceConfig: RawConfig,
  sinkConfig: RawConfig,
  { topics, ignoredColumns, waitMs, differencesMax }: ComparisonRequest,
  { progress, warn, pace }: ComparisonObserver,
  sourceOffsets: readonly ConnectorOffset[] = [],
): Promise<Result> {
  const pipeline = await pipelineOf(sourceConfig, sinkConfig);
  const copy: Copy = await openCopy(sinkConfig);
  let source: Source | undefined;
  try {
    source = await openSource(sourceConfig, warn, false, sourceOffsets);
    const { tables } = source;
    const unknown = topics.find((topic) => !tables.some((table) => table.topic === topic));
    if (unknown !== undefined)
      throw new ConfigError("topics", `The source captures no table whose topic is ${unknown}.`);
    const result = await compare({
      tables: tables.filter(({ topic }) => topics.length === 0 || topics.includes(topic)),
      pipeline,
      copy,
      ignoredColumns: new Set(ignoredColumns),
      waitMs: waitMs ?? WAIT_MS + copy.commitIntervalMs,
      differencesMax,
      progress,
      ...(pace && { pace }),
    });
    if (result.tables.length === 0) throw new Error("The sink gets no table of this source, so nothing was compared.");
    return result;
  } finally {
    source?.close();
    copy.close();
  }
}
