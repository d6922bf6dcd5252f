/** What a command needs from its process. `process-io.ts` implements it, and tests have one in memory. */
import type { ClientPorts } from "../../client/client.ts";

export interface ToolIo {
  readonly version: string;
  /** Relative paths in arguments are relative to it. */
  readonly workingDirectory: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly ports: ClientPorts;
  readonly isTerminal: { readonly stdin: boolean; readonly stdout: boolean; readonly stderr: boolean };
  /** Read on demand, so a slow reader holds back the writer. With `reusesMemory`, a chunk lasts until the next. */
  stdin(reusesMemory?: boolean): AsyncIterable<Uint8Array>;
  /** Standard input for a line editor, which can put the terminal into raw mode. */
  terminalInput?(): NodeJS.ReadableStream;
  /** Queues the chunk, which must not change until `flush` resolves. */
  write(chunk: string | Uint8Array): void;
  /** Resolves once all output is written: await it to keep memory flat. Rejects with OutputClosed. */
  flush(): Promise<void>;
  writeError(text: string): void;
  /**
   * Replaces the default of SIGINT, SIGTERM and SIGHUP, which is to end the process. Another SIGINT or SIGTERM, at
   * least a second later, ends it. Without a terminal SIGHUP is ignored, as under nohup.
   */
  onInterrupt(handler: (signal: "SIGINT" | "SIGTERM" | "SIGHUP") => void): void;
  /** Only under a script of the container image: runs a server as the image's user, with its health check. */
  serveInImage?(serve: (onReady: () => void) => Promise<void>): Promise<void>;
  /** The exports of `odradek/client`, for a user's file that a command runs. */
  loadClientLibrary?(): Promise<object>;
}

/** The reader of standard output has gone (`| head`). A command that throws it ends quietly with exit code 0. */
export class OutputClosed extends Error {
  override readonly name = "OutputClosed";
}
