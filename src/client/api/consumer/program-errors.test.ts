import { expect, test } from "bun:test";
import { isProgramError } from "./program-errors.ts";

/** Prints the errors of real libraries at a server that closes, breaks off, talks nonsense, and is gone. */
const program = `(async () => {
  const errors = {};
  const chain = (error) =>
    error ? [{ name: error.name, message: error.message, code: error.code }, ...chain(error.cause)] : [];
  const attempt = (name, call) => Promise.resolve().then(call).catch((error) => { errors[name] = chain(error); });
  const replies = { closed: "", cut: "HTTP/1.1 200 OK\\r\\ncontent-length: 9\\r\\n\\r\\n{", nonsense: "?!\\r\\n\\r\\n", gone: "" };
  for (const [fault, reply] of Object.entries(replies)) {
    const server = require("node:net").createServer((socket) => socket.on("error", () => {}).resume().end(reply));
    await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
    const at = { host: "127.0.0.1", port: server.address().port, user: "u" };
    if (fault === "gone") await new Promise((resolve) => server.close(resolve));
    for (const scheme of ["http", "https"])
      await attempt(scheme + " " + fault, async () =>
        (await fetch(scheme + "://127.0.0.1:" + at.port, { signal: AbortSignal.timeout(5000) })).json());
    if (reply !== "") continue;
    await attempt("pg " + fault, () => new (require("pg").Client)(at).connect());
    await attempt("mysql2 " + fault, () => require("mysql2/promise").createConnection(at));
    await attempt("node:http " + fault, () => new Promise((_, reject) => require("node:http").get(at).on("error", reject)));
  }
  await attempt("wrong URL", () => new URL("no url"));
  await attempt("wrong argument", () => Buffer.from(undefined));
  await attempt("wrong member", () => null.id);
  await attempt("wrong JSON", () => JSON.parse("{"));
  process.stdout.write(JSON.stringify(errors), () => process.exit());
})()`;

test.each([
  ["Node", "node"],
  ["Bun", process.execPath],
])(
  "under %s, no network error counts as a mistake in the code",
  (_, runtime) => {
    const { stdout } = Bun.spawnSync([runtime, "-e", program], {
      cwd: import.meta.dir,
      env: { PATH: process.env.PATH },
    });
    const errors = Object.entries(JSON.parse(stdout.toString()));
    expect(errors).toHaveLength(18);
    const mistakes = errors.filter(([, causes]) => isProgramError(causes)).map(([name]) => name);
    expect(mistakes).toEqual(["wrong URL", "wrong argument", "wrong member", "wrong JSON"]);
  },
  120_000,
);
