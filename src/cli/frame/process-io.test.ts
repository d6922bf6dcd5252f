import { expect, test } from "bun:test";

/** Runs `script` in a process with an interrupt handler. `deliver` resolves when the process has got the signal. */
async function outcome(script, env = {}) {
  const program = `
    import { processIo } from ${JSON.stringify(`${import.meta.dir}/process-io.ts`)};
    let nowMs = 0;
    performance.now = () => nowMs;
    processIo("0", "/").onInterrupt((signal) => console.log(signal));
    setInterval(() => {}, 1_000);
    const deliver = (signal) => new Promise((resolve) => process.once(signal, resolve).kill(process.pid, signal));
    ${script}
    console.log("cleaned up");
    process.exit(0);`;
  const child = Bun.spawn([process.execPath, "-e", program], {
    env: { ...process.env, ODRADEK_HANGUP: "stop", ...env },
  });
  await child.exited;
  return [await child.stdout.text(), child.signalCode];
}

test.each(["SIGINT", "SIGTERM", "SIGHUP"])("the launcher's copy of %s does not end the cleanup", async (signal) => {
  const script = `await deliver("${signal}"); nowMs += 999; await deliver("${signal}");`;
  expect(await outcome(script)).toEqual([`${signal}\ncleaned up\n`, null]);
});

test("a later Ctrl-C ends the process, and a later hang-up does not", async () => {
  const script = `await deliver("SIGINT"); nowMs += 1_000; await deliver("SIGHUP"); console.log("alive");
    await deliver("SIGINT"); await new Promise(() => {});`;
  expect(await outcome(script)).toEqual(["SIGINT\nalive\n", "SIGINT"]);
});

test("under nohup a hang-up interrupts nothing", async () => {
  expect(await outcome(`await deliver("SIGHUP");`, { ODRADEK_HANGUP: "ignore" })).toEqual(["cleaned up\n", null]);
});
