/**
 * The manual's installs with the newest Node, npm and pnpm, from a fresh clone of the last commit. The other tests use
 * the machine's Node and npm. Needs the registry.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { version } from "../../package.json";
import { staleBundledPackages } from "../../tools/locked-packages.ts";
import { onAnyPorts, portOf, untilReady } from "../harness/launched.ts";
import { NPM_INSTALL } from "../harness/npm.ts";
import { folder, root, temporary } from "../harness/place.ts";
import { run } from "../harness/process.ts";
import { blocks } from "../harness/shell.ts";
import { checkWordCount } from "../system/package/support/streams.ts";
import { checkManualExamples } from "../system/test-kit/manual.ts";

/** Raise these before a release. */
const NEWEST = { node: "26.15.1", npm: "12.2.3", pnpm: "12.32.0" };
const TIMEOUT_MS = 1_200_000;

const [npmInstall] = blocks("docs/packages.md", "");
const [pnpmInstall, gitInstall] = blocks("docs/packages.md", "pnpm and git URLs");
const [produceAndConsume] = blocks("README.md", "With Apache's scripts");

// Side by side, because the install from a git URL takes as long as all the rest.
describe.concurrent.skipIf(process.platform !== "linux")("with the newest Node, npm and pnpm", () => {
  const place = temporary("newest-tools");
  const checkout = join(place.path, "checkout");
  const tools = join(place.path, "tools/node_modules/.bin");
  const env = { PATH: `${tools}:${process.env.PATH}`, npm_config_prefer_offline: "true" };

  /** Runs the manual's commands, with its placeholders filled in. */
  async function enter(cwd: string, commands: string): Promise<string> {
    const script = commands
      .replace("PATH/", `${checkout}/`)
      .replace("VERSION", version)
      .replace("URL", `file://${root}`);
    const { exitCode, stdout, stderr } = await run(["sh", "-ec", script], { cwd, env, timeoutMs: TIMEOUT_MS });
    expect(exitCode, `${script}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  }

  function newProject(name: string): string {
    const project = folder(place.path, name);
    writeFileSync(join(project, "package.json"), "{}");
    return project;
  }

  async function withBroker(cwd: string, start: string, use: (port: number) => Promise<void>): Promise<void> {
    // In a process group of its own, because a package manager does not forward signals.
    const options = { cwd, env: { ...process.env, ...env }, stderr: "pipe", detached: true } as const;
    const broker = Bun.spawn(["sh", "-c", `exec ${start} ${onAnyPorts.join(" ")}`], options);
    const port = portOf(await untilReady(broker));
    try {
      await use(port);
    } finally {
      process.kill(-broker.pid, "SIGTERM");
      for await (const _ of broker.stdout); // the output ends when the whole group has exited
    }
  }

  /** The word count needs LMDB's addon, whose install script has not run. */
  const expectWorkingInstall = (project: string, start: string): Promise<void> =>
    withBroker(project, start, (port) => checkWordCount([join(tools, "node")], project, port));

  beforeAll(async () => {
    const packages = [`node-linux-${process.arch}@${NEWEST.node}`, `npm@${NEWEST.npm}`, `pnpm@${NEWEST.pnpm}`];
    await enter(newProject("tools"), [...NPM_INSTALL, "--ignore-scripts", ...packages].join(" "));
    const versions = await enter(place.path, "node -p process.versions.node; npm --version; pnpm --version");
    expect(versions.trim().split("\n")).toEqual(Object.values(NEWEST));
    await enter(place.path, `git clone --quiet '${root}' checkout`);
  }, TIMEOUT_MS);
  afterAll(() => place.remove(), TIMEOUT_MS);

  async function startAndPack(): Promise<void> {
    await withBroker(checkout, "npm start --", async (port) => {
      const printed = await enter(checkout, produceAndConsume.replaceAll("localhost:9092", `localhost:${port}`));
      expect(printed).toBe("Created topic hello.\nhello, world\n");
    });
    await enter(checkout, "npm pack");
  }

  let packing: Promise<void> | undefined;
  const packed = (): Promise<void> => (packing ??= startAndPack());

  test("the README's commands work in a fresh clone, which then packs itself", packed, TIMEOUT_MS);

  test(
    "npm installs the tarball in a project, and globally",
    async () => {
      await packed();
      const project = newProject("npm");
      await enter(project, npmInstall.split("\n")[1]);
      await expectWorkingInstall(project, "npx odradek start");
      await checkManualExamples(project, env);
      await enter(place.path, "npm install -g --prefix global PATH/odradek-VERSION.tgz");
      expect(await enter(place.path, "global/bin/odradek --version")).toBe(`${version}\n`);
    },
    TIMEOUT_MS,
  );

  test(
    "pnpm installs the tarball, and does so again from the project's files",
    async () => {
      await packed();
      const project = newProject("pnpm");
      await enter(project, `${pnpmInstall}rm -r node_modules\npnpm install`);
      await expectWorkingInstall(project, "pnpm exec odradek start");
    },
    TIMEOUT_MS,
  );

  test(
    "npm installs from a git URL, with the bundled packages of the lock file",
    async () => {
      const project = newProject("git");
      await enter(project, gitInstall);
      expect(staleBundledPackages(root, join(project, "node_modules/odradek"))).toEqual([]);
      await expectWorkingInstall(project, "npx odradek start");
    },
    TIMEOUT_MS,
  );
});
