/**
 * Decides whether wide rounds use `syncfs` or an fdatasync of each file, by measuring both on this disk under this
 * load. Time counts only while a file waits, and is divided into windows. A window has one way, and gives its rate.
 */

const WINDOW_MS = 500;
/** The fdatasyncs are measured again after this many windows of `syncfs`. */
const SYNCFS_WINDOWS_MAX = 40;
/** The longest pause of `syncfs`, about two minutes of load. */
const PAUSE_WINDOWS_MAX = 256;
/** A `syncfs` that fails or is late lengthens the pause by this factor; a window that was only slower doubles it. */
const FAILURE_FACTOR = 8;
/** A `syncfs` is late after this multiple of the time that the fdatasyncs would take, within the two limits. */
const DEADLINE_FACTOR = 3;
const DEADLINE_MS_MIN = 100;
const DEADLINE_MS_MAX = 1_000;

export class SyncfsTrial {
  usesSyncfs = false;
  readonly #nowMs: () => number;
  #waitingFiles = 0;
  #countedUntilMs = 0;
  #windowMs = 0;
  #windowBytes = 0;
  /** Until the other way has its turn. */
  #windowsLeft = 1;
  /** The length of the last pause of `syncfs`. */
  #pauseWindows = 1;
  #fdatasyncBytesPerMs = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** A file begins to wait. */
  began(): void {
    if (this.#waitingFiles++ === 0) this.#countedUntilMs = this.#nowMs();
  }

  ended(bytes: number): void {
    const nowMs = this.#nowMs();
    this.#waitingFiles--;
    this.#windowMs += nowMs - this.#countedUntilMs;
    this.#countedUntilMs = nowMs;
    this.#windowBytes += bytes;
    if (this.#windowMs >= WINDOW_MS) this.#endWindow();
  }

  deadlineMs(bytes: number): number {
    const expectedMs = bytes / Math.max(1, this.#fdatasyncBytesPerMs);
    return Math.min(DEADLINE_MS_MAX, Math.max(DEADLINE_MS_MIN, Math.ceil(DEADLINE_FACTOR * expectedMs)));
  }

  failed(): void {
    this.#pause(FAILURE_FACTOR);
  }

  #endWindow(): void {
    const bytesPerMs = this.#windowBytes / this.#windowMs;
    this.#windowBytes = 0;
    this.#windowMs = 0;
    this.#windowsLeft--;
    if (!this.usesSyncfs) {
      this.#fdatasyncBytesPerMs = bytesPerMs;
      if (this.#windowsLeft === 0) this.#use(true, SYNCFS_WINDOWS_MAX);
    } else if (bytesPerMs < this.#fdatasyncBytesPerMs) this.#pause(2);
    else {
      this.#pauseWindows = Math.max(1, this.#pauseWindows >> 1);
      if (this.#windowsLeft === 0) this.#use(false, 1);
    }
  }

  #pause(factor: number): void {
    this.#pauseWindows = Math.min(PAUSE_WINDOWS_MAX, factor * this.#pauseWindows);
    this.#use(false, this.#pauseWindows);
  }

  #use(usesSyncfs: boolean, windows: number): void {
    this.usesSyncfs = usesSyncfs;
    this.#windowsLeft = windows;
    this.#windowBytes = 0;
    this.#windowMs = 0;
  }
}
