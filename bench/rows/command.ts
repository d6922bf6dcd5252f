/** How long a user waits for a command: each system's own scripts against its own broker. */

import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { RELEASE } from "../../tests/harness/java.ts";
import { jars, temporary } from "../../tests/harness/place.ts";
import { run } from "../../tests/harness/process.ts";
import { classes, type Script } from "../../tests/harness/tools.ts";
import { bundle } from "../../tools/bundle.ts";
import { createTopic, deleteTopic } from "../admin.ts";
import { atMost, type Figures, type SharedRow } from "../row.ts";
import type { Subject } from "../subject.ts";

const RUNS = 5;
const LINES = 1_000_000;
const LINE_BYTES = 100;
const root = join(import.meta.dir, "../..");
/** Those of Apache's kafka-run-class.sh that affect a short run. */
const apacheFlags = ["-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"];

/** The layout of an installed package: without package-lock.json the launcher runs the bundle. */
export function packageIn(directory: string): string {
  bundle();
  for (const name of ["bin", "dist", "package.json"])
    cpSync(join(root, name), join(directory, name), { recursive: true });
  symlinkSync(join(root, "node_modules"), join(directory, "node_modules"));
  return directory;
}

/** Returns the command line of a script. Apache's console scripts have a larger heap than the others. */
function scriptsOf(kind: Subject["kind"], directory: string): (script: Script) => string[] {
  const bin = kind === "apache" ? null : join(packageIn(directory), "bin");
  return (script) => {
    if (bin !== null) return [join(bin, `${script}.sh`)];
    const heap = script.startsWith("kafka-console") ? "-Xmx512M" : "-Xmx256M";
    return ["java", heap, ...apacheFlags, "-cp", `${jars(RELEASE)}/*`, classes[script]];
  };
}

async function listTopics({ kind, bootstrap }: Subject): Promise<Figures> {
  const { path, remove } = temporary("bench-package");
  try {
    const script = scriptsOf(kind, path)("kafka-topics");
    const times: number[] = [];
    while (times.length < RUNS) {
      const startMs = performance.now();
      const { exitCode, stdout, stderr } = await run([...script, "--bootstrap-server", bootstrap, "--list"]);
      times.push(performance.now() - startMs);
      if (exitCode !== 0) throw new Error(`kafka-topics --list: ${stdout}${stderr}`);
    }
    return { wall: times.sort((left, right) => left - right)[RUNS >> 1] as number };
  } finally {
    remove();
  }
}

/** The wall and CPU time of a command in ms, from its start to its exit. */
async function timed(command: string[], input: string | null, output: string): Promise<[wall: number, cpu: number]> {
  const startMs = performance.now();
  const child = Bun.spawn(command, {
    stdin: input === null ? "ignore" : Bun.file(input),
    stdout: Bun.file(output),
    stderr: "pipe",
  });
  const stderr = await child.stderr.text();
  if ((await child.exited) !== 0) throw new Error(`${command.join(" ")}: ${stderr}`);
  return [performance.now() - startMs, Number(child.resourceUsage()?.cpuTime.total) / 1000];
}

async function consoleLines({ kind, bootstrap, topicConfigs }: Subject, topic: string): Promise<Figures> {
  const { path, remove } = temporary("bench-package");
  try {
    const script = scriptsOf(kind, path);
    const [sent, received] = [join(path, "sent"), join(path, "received")];
    writeFileSync(
      sent,
      Array.from({ length: LINES }, (_, n) => `${String(n).padStart(LINE_BYTES - 1, ".")}\n`).join(""),
    );
    await createTopic(bootstrap, topic, 1, topicConfigs);
    const common = ["--bootstrap-server", bootstrap, "--topic", topic];
    const [produceWall, produceCpu] = await timed(
      [...script("kafka-console-producer"), ...common],
      sent,
      join(path, "log"),
    );
    const limits = ["--from-beginning", "--max-messages", String(LINES), "--timeout-ms", "60000"];
    const [consumeWall, consumeCpu] = await timed(
      [...script("kafka-console-consumer"), ...common, ...limits],
      null,
      received,
    );
    await deleteTopic(bootstrap, topic);
    if (!readFileSync(sent).equals(readFileSync(received)))
      throw new Error("the consumed lines differ from the produced ones");
    return { produceWall, produceCpu, consumeWall, consumeCpu };
  } finally {
    remove();
  }
}

export const commandRows: readonly SharedRow[] = [
  {
    name: "topics-list",
    title: `kafka-topics --list, each system's own script, median of ${RUNS} runs`,
    sync: "page cache",
    headline: true,
    roundsMax: 3,
    columns: [{ key: "wall", title: "wall time ms", aim: atMost(0.2) }],
    measure: listTopics,
  },
  {
    name: "console-lines",
    title: "kafka-console-producer, then kafka-console-consumer, each system's own scripts, 1,000,000 lines of 100 B",
    sync: "page cache",
    headline: true,
    roundsMax: 3,
    columns: [
      { key: "produceWall", title: "produce wall time ms", aim: atMost(1) },
      { key: "produceCpu", title: "producer CPU ms" },
      { key: "consumeWall", title: "consume wall time ms", aim: atMost(1) },
      { key: "consumeCpu", title: "consumer CPU ms" },
    ],
    measure: consoleLines,
  },
];
