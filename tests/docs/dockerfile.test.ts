/**
 * Runs the Dockerfile's instructions in an empty folder, without a container engine. Needs the package registry, so it
 * runs only in the long tier, or with CI=true.
 */
import { expect, test } from "bun:test";
import { cpSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { isLong } from "../../base/testing/long.ts";
import { mustRun, root, temporary } from "../harness/place.ts";
import { run } from "../harness/process.ts";

const dockerfile = readFileSync(join(root, "Dockerfile"), "utf8").replaceAll("\\\n", "");

/** The instructions of one kind, in order. */
const instructions = (kind: string): string[] =>
  dockerfile.split("\n").flatMap((line) => (line.startsWith(`${kind} `) ? [line.slice(kind.length + 1)] : []));

test.skipIf(!mustRun && !isLong)(
  "the executable alone, without the build stage or Node, becomes ready and stops on SIGTERM",
  async () => {
    const { path, remove } = temporary("dockerfile");
    const { stdout } = await run(["git", "ls-files", "-z"], { cwd: root });
    for (const file of stdout.split("\0").filter((name) => name !== "")) {
      mkdirSync(dirname(join(path, "app", file)), { recursive: true });
      cpSync(join(root, file), join(path, "app", file));
    }
    // Without a container, apt-get and install.sh would change this machine.
    for (const instruction of instructions("RUN").filter((each) => !/^apt-get|install\.sh$/.test(each))) {
      const step = instruction.replace(/install -d .* \/data$/, `install -d ${join(path, "data")}`);
      const done = await run(["sh", "-c", step], { cwd: join(path, "app"), timeoutMs: 300_000 });
      expect([step, done.exitCode]).toEqual([step, 0]);
    }
    // The first two fill the build stage. The image's working directory is its root here.
    for (const instruction of instructions("COPY").slice(2)) {
      const [from, to] = instruction.replace("--from=build /odradek/", "").split(" ");
      cpSync(join(path, "app", from), join(path, "image", to), { recursive: true });
    }
    rmSync(join(path, "app"), { recursive: true });
    const command = JSON.parse(instructions("CMD")[0] ?? "[]") as string[];
    const env = {
      PATH: join(path, "image/usr/local/bin"),
      KAFKA_LOG_DIRS: join(path, "data"),
      KAFKA_LISTENERS: "PLAINTEXT://localhost:0,CONTROLLER://localhost:0",
    };
    const node = Bun.spawn(command, { cwd: join(path, "image"), env, stdout: "pipe", stderr: "pipe" });
    const printed: string[] = [];
    const decoder = new TextDecoder();
    for await (const chunk of node.stdout) {
      printed.push(decoder.decode(chunk, { stream: true }));
      if (printed.join("").includes("try it")) node.kill("SIGTERM");
    }
    expect(printed.join("")).toContain("is ready");
    expect(await node.exited).toBe(0);
    remove();
  },
  400_000,
);
