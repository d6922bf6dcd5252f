/** Builds the response to a request about thousands of partitions, topics or groups without blocking the event loop. */
import { type SliceClock, Slices, type Steps } from "../../../../base/slices.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { RequestContext } from "../handler/api.ts";

/** For each node and API: resolves when the last response that had to pause is complete. */
const lastByClock = new WeakMap<SliceClock, Map<string, Promise<unknown>>>();

/**
 * As `inSlices`. The later slices count toward the request quota, which only measures up to the first wait. Responses
 * of one API that had to pause are completed one after the other, so that only one takes much memory at a time.
 * `steps` must therefore not yield for a small request. The work ends if the client disconnects, so clients that time
 * out and retry cannot lengthen that queue. With `waitsForOthers`, not even the first slice runs before them.
 */
export function respondInSlices<Response>(
  clock: SliceClock,
  context: Pick<RequestContext, "apiName" | "usage" | "onClose">,
  steps: Steps<Response>,
  waitsForOthers = false,
): Response | Promise<Response> {
  const { apiName = "responding" } = context;
  const slices = new Slices(clock, apiName);
  const last = lastByClock.getOrInsertComputed(clock, () => new Map());
  const first = waitsForOthers && last.has(apiName) ? null : slices.run(steps);
  if (first?.done) return first.value;
  let isClosed = false;
  const stopWatching = context.onClose(() => {
    isClosed = true;
  });
  const runRest = async (): Promise<Response> => {
    for (;;) {
      await slices.next();
      if (isClosed) throw new KafkaError("REQUEST_TIMED_OUT");
      const beganMs = clock.ticksMs();
      const step = slices.run(steps);
      context.usage?.charge(clock.ticksMs() - beganMs);
      if (step.done) return step.value;
    }
  };
  const response = (last.get(apiName) ?? Promise.resolve()).then(runRest).finally(stopWatching);
  const forget = (): void => {
    if (last.get(apiName) === ended) last.delete(apiName);
  };
  const ended = response.then(forget, forget);
  last.set(apiName, ended);
  return response;
}
