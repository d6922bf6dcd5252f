import { expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const program = `
  import { runningApplications } from ${JSON.stringify(join(import.meta.dir, "../../streams/streams.ts"))};
  runningApplications.add({ close: async () => console.log("closed") });
  setInterval(() => {}, 1_000);
  if (process.env.ODRADEK_HANGUP === "ignore") {
    // With a second listener the command would leave the signal to the program, so this wraps its own.
    const [listener] = process.listeners("SIGHUP");
    process.on("SIGHUP", function wrapped() {
      process.off("SIGHUP", wrapped);
      listener();
      console.log("alive");
      process.kill(process.pid, "SIGTERM");
    });
    process.off("SIGHUP", listener);
  }
  process.kill(process.pid, "SIGHUP");`;

test.each([
  ["closes the applications", "stop", "closed\n"],
  ["is ignored under nohup", "ignore", "alive\nclosed\n"],
])("a hang-up of `streams run` %s", async (_, hangup, output) => {
  const directory = mkdtempSync(join(tmpdir(), "streams-run-"));
  try {
    const file = join(directory, "app.mjs");
    writeFileSync(file, program);
    const command = [process.execPath, join(import.meta.dir, "../../main.ts"), "streams", "run", file];
    const child = Bun.spawn(command, { env: { ...process.env, ODRADEK_HANGUP: hangup } });
    expect([await child.exited, await child.stdout.text()]).toEqual([0, output]);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test("`streams run` gives a file one Decimal for both libraries, also beside an installed package", async () => {
  const directory = mkdtempSync(join(tmpdir(), "streams-run-"));
  try {
    const installed = join(directory, "node_modules", "odradek");
    mkdirSync(installed, { recursive: true });
    writeFileSync(join(installed, "client.js"), "export class Decimal {}");
    const file = join(directory, "app.mjs");
    writeFileSync(
      file,
      `import { Decimal, Kafka } from "odradek/client";
      import * as streams from "odradek/streams";
      console.log(Decimal === streams.Decimal, typeof Kafka);`,
    );
    const child = Bun.spawn([process.execPath, join(import.meta.dir, "../../main.ts"), "streams", "run", file]);
    expect([await child.exited, await child.stdout.text()]).toEqual([0, "true function\n"]);
  } finally {
    rmSync(directory, { recursive: true });
  }
});
