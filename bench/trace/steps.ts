/**
 * Records when each Produce request with acks=all passes each step of the commit path. It wraps methods of the node's
 * classes, so a node that is not traced has no code for it. steps.test.ts notices if one of them is renamed.
 */
import { ProduceRun } from "../../src/broker/apis/produce/run.ts";
import { Replica } from "../../src/broker/partition/replica.ts";
import { Connection } from "../../src/broker/server/connection.ts";
import type { Request } from "../../src/broker/server/request.ts";
import { CommitRounds } from "../../storage/log/commit-rounds.ts";
import type { RequestTrace } from "./summary.ts";

/** The private fields that are read. */
interface Run {
  readonly context: Request;
  readonly waiting: readonly { readonly replica: Replica; readonly requiredOffset: number }[];
}

type Parts = readonly { readonly log: object; readonly endOffset: number }[];

/** One partition's append in a request. */
interface Append {
  readonly times: RequestTrace;
  readonly requiredOffset: number;
  readonly passed: Set<keyof RequestTrace>;
}

type Method = (this: never, ...args: never[]) => unknown;

/** Calls `onRequest` when a response has been sent. Returns the function that ends the tracing. */
export function traceRequests(nowMs: () => number, onRequest: (times: RequestTrace) => void): () => void {
  const restores: (() => void)[] = [];
  /** Runs `before` ahead of the method. If that returns a function, the function gets the method's result. */
  function wrap<Self, Argument>(
    prototype: object,
    name: string,
    before: (self: Self, argument: Argument) => ((result: unknown) => void) | undefined,
  ): void {
    const methods = prototype as Record<string, Method | undefined>;
    const method = methods[name];
    if (method === undefined) throw new Error(`${prototype.constructor.name} has no method ${name} to trace`);
    methods[name] = function (this: never, ...args: never[]): unknown {
      const after = before(this, args[0] as Argument);
      const result = method.apply(this, args);
      after?.(result);
      return result;
    };
    restores.push(() => {
      methods[name] = method;
    });
  }

  const lastReadMs = new Map<string, number>();
  const traces = new WeakMap<Run, RequestTrace>();
  /** Those that are not durable yet, by their log's `GroupCommit`. */
  const appends = new WeakMap<object, Append[]>();

  /** A request passes a step with its last partition. */
  function pass(log: object, endOffset: number, step: keyof RequestTrace): void {
    for (const { times, requiredOffset, passed } of appends.get(log) ?? []) {
      if (requiredOffset > endOffset || passed.has(step)) continue;
      passed.add(step);
      times[step] = nowMs();
    }
  }

  function begin(run: Run): undefined {
    if (traces.has(run)) return;
    const read = lastReadMs.get(run.context.connectionId) ?? nowMs();
    traces.set(run, { read, validated: 0, roundBegun: 0, written: 0, durable: 0, replicated: 0, sent: 0 });
  }

  wrap(Connection.prototype, "data", ({ id }: Connection) => void lastReadMs.set(id, nowMs()));
  wrap(ProduceRun.prototype, "startScans", begin);
  wrap(ProduceRun.prototype, "appendSome", begin);
  wrap(ProduceRun.prototype, "respond", (run: Run): undefined => {
    const times = traces.get(run);
    if (times === undefined || run.waiting.length === 0) return;
    times.validated = nowMs();
    for (const { replica, requiredOffset } of run.waiting) {
      const key = keyOf(replica);
      const pending = (appends.get(key) ?? []).filter(({ passed }) => !passed.has("durable"));
      appends.set(key, [...pending, { times, requiredOffset, passed: new Set() }]);
    }
    run.context.afterSent(() => onRequest({ ...times, sent: nowMs() }));
  });
  wrap(CommitRounds.prototype, "writeSegments", (_: CommitRounds, parts: Parts) => {
    const passAll = (step: keyof RequestTrace): void => {
      for (const { log, endOffset } of parts) pass(log, endOffset, step);
    };
    passAll("roundBegun");
    return (writing) => void (writing as Promise<void>).then(() => passAll("written"), ignore);
  });
  wrap(
    Replica.prototype,
    "synced",
    (replica: Replica) => void pass(keyOf(replica), replica.log.durableOffset, "durable"),
  );
  wrap(ProduceRun.prototype, "finished", (run: Run): undefined => {
    const times = traces.get(run);
    if (times !== undefined) times.replicated = nowMs();
  });
  return () => {
    for (const restore of restores) restore();
  };
}

const ignore = (): void => {};

const keyOf = ({ log }: Replica): object => (log as unknown as { readonly commit: object }).commit;
