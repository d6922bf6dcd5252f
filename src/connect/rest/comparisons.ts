/**
 * The routes under /connectors/SINK/comparisons. The API shows no password, so the worker compares on behalf of
 * `odradek compare`. A comparison can outlast any request: the caller starts it, and then asks until it has ended.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import * as v from "valibot";
import { messageOf } from "../../../base/message-of.ts";
import type { RawConfig } from "../api/settings.ts";
import type { Result } from "../compare/compare.ts";
import type { ComparisonObserver } from "../compare/request.ts";
import { Postponed } from "../compare/sides.ts";
import type { Herder } from "../herder/herder.ts";
import type { Redact } from "../worker/config/config-reader.ts";
import { endsWithin } from "../worker/running-task.ts";
import { ok, RestError, type Routes } from "./routes.ts";

export interface ComparisonRouteParts {
  readonly herder: Pick<Herder, "offsets">;
  /** As the connector's tasks get it. Rejects if it is invalid, as for a path that the connector may not use. */
  resolvedConfig(connector: string): Promise<{ readonly raw: RawConfig; readonly redact: Redact }>;
}

/** It has ended if it has a result or an error. */
export interface ComparisonState {
  progress: string;
  readonly warnings: string[];
  result?: Result;
  error?: string;
}

interface Job {
  readonly state: ComparisonState;
  readonly ended: Promise<void>;
  /** Fires when the caller has stopped asking. */
  readonly abandonment: NodeJS.Timeout;
}

const JOBS_MAX = 4;
const WARNINGS_MAX = 100;
const POLL_MS = 2_000;
const ABANDONED_MS = 30_000;

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const bodySchema = v.object({
  source: v.string(),
  topics: v.optional(v.array(v.string()), []),
  ignoredColumns: v.optional(v.array(v.string()), []),
  waitMs: v.optional(v.nullable(count), null),
  differencesMax: v.optional(count, 10),
});

export function comparisonRoutes({ herder, resolvedConfig }: ComparisonRouteParts): Routes {
  const jobs = new Map<string, Job>();
  return {
    "POST /connectors/*/comparisons": async ({ params: [name], body }) => {
      const { success, output: request, issues } = v.safeParse(bodySchema, await body());
      if (!success) throw new RestError(400, `The request's ${v.getDotPath(issues[0]) ?? "body"} is invalid.`);
      const [source, sink] = [await resolvedConfig(request.source), await resolvedConfig(name)];
      const offsets = await herder.offsets(request.source);
      const { compareConnectors } = await import("../compare/request.ts");
      if (jobs.size >= JOBS_MAX) throw new RestError(409, `The worker runs ${JOBS_MAX} comparisons already.`);
      const id = crypto.randomUUID();
      const redact: Redact = (text) => source.redact(sink.redact(text));
      const state: ComparisonState = { progress: "", warnings: [] };
      const observer: ComparisonObserver = {
        progress(status) {
          state.progress = status;
        },
        warn(message) {
          if (state.warnings.length < WARNINGS_MAX) state.warnings.push(redact(message));
        },
        // The worker's tasks go on between the batches.
        async pace() {
          await nextTurn();
          if (!jobs.has(id)) throw new Postponed("its caller has gone");
        },
      };
      const ended = compareConnectors(source.raw, sink.raw, request, observer, offsets).then(
        (result) => {
          const tables = result.tables.map((each) => ({ ...each, error: each.error && redact(each.error) }));
          state.result = { ...result, tables };
        },
        (failure: unknown) => {
          state.error = redact(messageOf(failure));
        },
      );
      jobs.set(id, { state, ended, abandonment: setTimeout(() => jobs.delete(id), ABANDONED_MS).unref() });
      return { status: 202, body: { id } };
    },
    "GET /connectors/*/comparisons/*": async ({ params: [, id] }) => {
      const job = jobs.get(id);
      if (job === undefined) throw new RestError(404, "This worker has no such comparison. It may have restarted.");
      job.abandonment.refresh();
      if (await endsWithin(job.ended, POLL_MS)) jobs.delete(id);
      return ok(job.state);
    },
  };
}
