/** Helps with an AsyncDisposableStack of what a startup has acquired. */

/** Runs every step, also after one has failed (on a full disk, say), then throws the first failure. */
export async function unwind(cleanup: AsyncDisposableStack): Promise<void> {
  try {
    await cleanup.disposeAsync();
  } catch (failure) {
    let first = failure;
    while (first instanceof SuppressedError) first = first.suppressed;
    throw first;
  }
}

/** For what a request creates on demand, perhaps during a shutdown. The stack then takes no more steps. */
export function deferOrRun(cleanup: AsyncDisposableStack, release: () => void): void {
  if (cleanup.disposed) void Promise.resolve().then(release);
  else cleanup.defer(release);
}

/** As `Promise.all`, but rejects only once nothing is running any more, so that cleanup does not race with it. */
export async function allFinished<Value>(running: readonly Promise<Value>[]): Promise<Value[]> {
  return (await Promise.allSettled(running)).map((each) => {
    if (each.status === "rejected") throw each.reason;
    return each.value;
  });
}
