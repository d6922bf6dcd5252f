/** The life of a task on the worker: it runs the loop, reports its status and progress, and stops it in time. */
import { afterDenial, type Denials } from "./denials.ts";
import { traceOf } from "./record-errors.ts";
import type { TaskRun } from "./task-run.ts";
import type { TaskListener } from "./types.ts";

export interface TaskLoop {
  /** Ends when the run is asked to stop, after it has committed what it can. */
  execute(): Promise<void>;
  /** Stops the plugin's task, if it has started. A later call does nothing unless it has started since. */
  stopPlugin(): Promise<void>;
}

type StartAgain = (denials: Denials | null) => void;

const PROGRESS_CHECK_MS = 1_000;
/** A change of numbers alone is reported at every fifth check. */
const CHECKS_PER_REPORT = 5;

export class RunningTask {
  readonly run: TaskRun;
  readonly #ended: Promise<void>;
  readonly #stopCalled = Promise.withResolvers<void>();
  readonly #denials: Denials | null;
  #loop: TaskLoop | null = null;

  /** `startAgain` replaces this with a new run of the task. `denials` are those of the earlier runs. */
  constructor(
    run: TaskRun,
    createLoop: () => Promise<TaskLoop>,
    listener: TaskListener,
    stopTimeoutMs: number,
    startAgain: StartAgain,
    denials: Denials | null = null,
  ) {
    this.run = run;
    this.#denials = denials;
    this.#ended = this.#supervise(this.#execute(createLoop), stopTimeoutMs, startAgain);
    void this.#reportProgress(listener);
  }

  stop(): Promise<void> {
    this.#stopCalled.resolve();
    this.run.requestStop();
    return this.#ended;
  }

  async #execute(createLoop: () => Promise<TaskLoop>): Promise<void> {
    try {
      this.#loop = await createLoop();
      await this.run.waitWhilePaused();
      await this.#loop.execute();
    } catch (failure) {
      this.run.fail(failure);
    }
    await this.#stopPlugin();
  }

  async #supervise(executed: Promise<void>, stopTimeoutMs: number, startAgain: StartAgain): Promise<void> {
    const { run } = this;
    const startMs = performance.now();
    await Promise.race([executed, run.stopRequested()]);
    // An error during a requested stop is logged, and the task is not FAILED: it may run elsewhere by now.
    const { failure } = run;
    const isInTime = await endsWithin(executed, stopTimeoutMs);
    const { failure: lastFailure } = run;
    run.close();
    if (!isInTime) {
      run.log("warn", `The task did not stop within ${stopTimeoutMs} ms; its uncommitted records will be repeated`);
      void this.#stopPlugin();
    }
    if (failure !== null && run.restartDelayMs !== null) {
      run.log(
        "warn",
        `The task starts again in ${run.restartDelayMs} ms, after this failure: ${traceOf(failure.cause)}`,
      );
      if (await endsWithin(this.#stopCalled.promise, run.restartDelayMs)) run.report("UNASSIGNED");
      else startAgain(null);
      return;
    }
    if (failure !== null) {
      const { hasDelivered, retries } = run;
      const [nowMs, trace] = [performance.now(), traceOf(failure.cause)];
      const denied = retries && { ...retries, cause: failure.cause, hasDelivered, runMs: nowMs - startMs };
      const next = denied && afterDenial(denied, this.#denials, nowMs);
      const outlook = next === null ? "stays down until it is restarted" : `starts again in ${next.delayMs} ms`;
      run.log("error", `The task failed, and ${outlook}: ${trace}`);
      run.report("FAILED", next === null ? trace : `${trace}\nThe worker starts the task again by itself.`);
      if (next !== null && !(await endsWithin(this.#stopCalled.promise, next.delayMs))) startAgain(next);
      return;
    }
    if (lastFailure !== null) run.log("warn", `Error while the task stopped: ${traceOf(lastFailure.cause)}`);
    run.report("UNASSIGNED");
  }

  async #stopPlugin(): Promise<void> {
    await this.#loop?.stopPlugin().catch((failure: unknown) => {
      this.run.log("warn", `The task's stop() failed: ${traceOf(failure)}`);
    });
  }

  async #reportProgress(listener: TaskListener): Promise<void> {
    const { run } = this;
    let reported = run.progress;
    for (let check = 1; !run.isStopping; check++) {
      await run.sleep(PROGRESS_CHECK_MS);
      const { progress } = run;
      const hasNewText = (["warning", "lastError", "stalledSinceMs", "tables", "comparisons"] as const).some(
        (name) => progress[name] !== reported[name],
      );
      const isDue = hasNewText || (check % CHECKS_PER_REPORT === 0 && !Bun.deepEquals(progress, reported));
      if (!isDue || run.isStopping) continue;
      reported = progress;
      listener.progressChanged?.(run.id, progress);
    }
  }
}

/** False if `work` is still running after the time. @throws what `work` throws in time */
export async function endsWithin(work: Promise<unknown>, timeoutMs: number): Promise<boolean> {
  const { promise: timedOut, resolve } = Promise.withResolvers<boolean>();
  const timer = setTimeout(resolve, Math.min(timeoutMs, 2 ** 31 - 1), false);
  try {
    return await Promise.race([work.then(() => true), timedOut]);
  } finally {
    clearTimeout(timer);
  }
}
