/** What a node and the offline tools need from their process. `src/main.ts` implements it. */

/** The process that runs the command: its streams, working directory and signals. */
export interface Terminal {
  readonly version: string;
  readonly workingDirectory: string;
  print(text: string): void;
  printError(text: string): void;
  /** Calls back for every signal that asks the process to stop. */
  onStopSignal(stop: (signal: string) => void): void;
  /** Calls back for SIGQUIT, which then no longer ends the process, with a sentence on its time and memory. */
  onQuitSignal?(report: (usage: string) => void): void;
  /** The time since the process started. */
  sinceBeginMs(): number;
  /** Tells a service manager or a supervisor that waits for it that the node serves. */
  notifyReady?(node?: ReadyNode): void;
}

/** The message of a node to its supervisor. */
export interface ReadyNode {
  /** That of its first broker listener. */
  readonly address?: string | undefined;
  readonly consoleUrl?: string | undefined;
}
