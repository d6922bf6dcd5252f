/** Connects to whichever address of a host accepts first, as RFC 8305 does. */

/** The next address is tried after this time, or as soon as an attempt fails. */
const ATTEMPT_DELAY_MS = 250;

/**
 * `attempt` must close its connection if another has opened first. `isOver` says that one has, or that the caller has
 * given up. `onFailed` gets the failures if all attempts fail.
 */
export function tryAddresses(
  addresses: readonly string[],
  attempt: (address: string) => Promise<unknown>,
  isOver: () => boolean,
  onFailed: (failures: readonly unknown[]) => void,
): void {
  const waiting = [...addresses];
  const failures: unknown[] = [];
  let timer: ReturnType<typeof setTimeout> | undefined;
  const tryNext = (): void => {
    clearTimeout(timer);
    const address = waiting.shift();
    if (address === undefined || isOver()) return;
    if (waiting.length > 0) timer = setTimeout(tryNext, ATTEMPT_DELAY_MS).unref();
    attempt(address).catch((failure: unknown) => {
      if (failures.push(failure) === addresses.length) onFailed(failures);
      else tryNext();
    });
  };
  tryNext();
}
