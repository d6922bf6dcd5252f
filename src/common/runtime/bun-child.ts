/** Starts this program again as a child process, which exits when this process does, even if it is killed. */

interface ChildOptions<Message> {
  readonly detached?: boolean;
  /** Receives what the child passes to `process.send`. */
  readonly onMessage?: (message: Message) => void;
}

/** `said` receives each line of stdout and stderr. */
export function spawnSelf<Message>(
  argv: readonly string[],
  main: string,
  said: (line: string) => void,
  { detached = false, onMessage }: ChildOptions<Message> = {},
) {
  // The self-contained executable takes neither Bun's flags nor a script, so --no-orphans goes into the environment.
  const script = Bun.isStandaloneExecutable ? [] : ["--no-install", "--no-env-file", main];
  const env = { ...process.env, BUN_FEATURE_FLAG_NO_ORPHANS: "1", NOTIFY_SOCKET: undefined };
  const child = Bun.spawn([process.execPath, ...script, ...argv], {
    env,
    detached,
    ...(onMessage && { ipc: onMessage, serialization: "json" }),
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
  });
  const read = Promise.all([follow(child.stdout, said), follow(child.stderr, said)]);
  const ended = read.then(() => child.exited).then(() => child.exitCode ?? child.signalCode ?? "unknown");
  return { ended, pid: child.pid, stop: () => child.kill("SIGTERM") };
}

async function follow(stream: ReadableStream<Uint8Array>, said: (line: string) => void): Promise<void> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of stream) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = lines.pop() as string;
    for (const line of lines) said(line);
  }
  if (rest !== "") said(rest);
}
