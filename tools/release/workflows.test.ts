/** The workflows cannot run here. These tests check their rules, and run `.ci/release` with recording stand-ins. */
import { afterAll, expect, test } from "bun:test";
import { accessSync, constants, cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { root, temporary } from "../../tests/harness/place.ts";

const folder = join(root, ".github/workflows");
const workflows = readdirSync(folder).map((file) => parse(readFileSync(join(folder, file), "utf8")));
const jobs = workflows.flatMap((workflow) =>
  Object.entries<{ steps?: { run?: string }[]; permissions?: object }>(workflow.jobs),
);

test("every command of a workflow is `npm test` or one executable script of .ci/", () => {
  const commands = jobs.flatMap(([, job]) => job.steps ?? []).flatMap((step) => step.run ?? []);
  expect(commands).toContain(".ci/run");
  expect(commands).toContain("npm test");
  for (const command of commands.filter((each) => each !== "npm test")) {
    expect(command).toMatch(/^\.ci\/[a-z-]+( [a-z]+| "\$[A-Z]+")?$/);
    accessSync(join(root, command.split(" ")[0]), constants.X_OK);
  }
});

test("the containers have what the tests would skip without, because a skip fails the long tier", () => {
  const containers = jobs.flatMap(([, job]) => job.container ?? []);
  expect(containers).toHaveLength(2);
  for (const needed of ["--privileged", "--shm-size", "/dev:/dev", "/lib/modules:/lib/modules"]) {
    for (const { options } of containers) expect(options).toContain(needed);
  }
  const words = readFileSync(join(root, ".ci/prepare-debian"), "utf8").split(/\s+/);
  expect(words).toEqual(expect.arrayContaining(["kmod", "strace", "systemd"]));
});

test("only the two jobs that publish with GitHub's token may write", () => {
  for (const workflow of workflows) expect(workflow.permissions).toEqual({ contents: "read" });
  expect(jobs.filter(([, job]) => job.permissions).map(([name, job]) => [name, job.permissions])).toEqual([
    ["npm", { contents: "read", "id-token": "write" }],
    ["files", { contents: "write" }],
  ]);
});

test("a release stages its packages after all tests, and publishes the rest after their approval", () => {
  const { jobs } = workflows.find(({ name }) => name === "Release");
  expect(jobs).toMatchObject({
    long: { uses: "./.github/workflows/long.yml" },
    npm: { needs: ["ci", "long", "build", "rehearse"] },
    approval: { needs: "npm" },
    image: { needs: "approval" },
    files: { needs: "image" },
  });
});

const place = temporary("release");
afterAll(() => place.remove());

/** Runs a step in a project of this version, of which only @odradek/client is published. A sleep publishes one more. */
function release(step: string, version: string, variables: Record<string, string> = {}) {
  const project = join(place.path, crypto.randomUUID());
  for (const name of ["bin", "build/release"]) mkdirSync(join(project, name), { recursive: true });
  cpSync(join(root, ".ci/release"), join(project, ".ci/release"));
  writeFileSync(join(project, "package.json"), JSON.stringify({ version }));
  writeFileSync(join(project, "build/release/file"), "");
  writeFileSync(join(project, "build/release/SHA256SUMS"), `${Bun.SHA256.hash("", "hex")}  file\n`);
  const standIn = `#!/bin/sh
    case "$*" in
      "view @odradek/client@"*) echo ${version} ;;
      "view @odradek/streams@"*) grep -qs z slept && echo ${version} ;;
      "view odradek@"*) grep -qs zz slept && echo ${version} ;;
      "release view"*|"stage publish $REJECTED "*) exit 1 ;;
      login*) cat >/dev/null; echo "$*" ;;
      *) echo "$*" ;;
    esac`;
  for (const name of ["npm", "docker", "gh"]) writeFileSync(join(project, "bin", name), standIn, { mode: 0o755 });
  writeFileSync(join(project, "bin/sleep"), "#!/bin/sh\nprintf z >>slept", { mode: 0o755 });
  const github = { GITHUB_REF_NAME: `v${version}`, GITHUB_SHA: "abc", GITHUB_SERVER_URL: "S", GITHUB_REPOSITORY: "R" };
  const env = { PATH: `${project}/bin:${process.env.PATH}`, ...github, ...variables };
  const { exitCode, stdout, stderr } = Bun.spawnSync([join(project, ".ci/release"), step], { env });
  return { exitCode, calls: String(stdout).split("\n").filter(Boolean), stderr: String(stderr) };
}

test("a tag that is not the package's version publishes nothing", () => {
  const refused = { exitCode: 1, calls: [], stderr: expect.stringContaining("tag it v1.2.3") };
  expect(release("npm", "1.2.3", { GITHUB_REF_NAME: "v1.2.4" })).toEqual(refused);
});

test.each([
  ["1.2.3", "latest"],
  ["1.2.3-rc.1", "next"],
])("the packages of %s that are still missing are staged as %s", (version, tag) => {
  expect(release("npm", version).calls).toEqual([
    `@odradek/client@${version} is already published`,
    `stage publish ./build/release/odradek-streams-${version}.tgz --provenance --access public --tag ${tag}`,
    `stage publish ./build/release/odradek-${version}.tgz --provenance --access public --tag ${tag}`,
  ]);
});

test("a package that npm rejects fails the step, and no further one is staged", () => {
  expect(release("npm", "1.2.3", { REJECTED: "./build/release/odradek-streams-1.2.3.tgz" })).toEqual({
    exitCode: 1,
    calls: ["@odradek/client@1.2.3 is already published"],
    stderr: expect.stringContaining("Approve nothing"),
  });
});

test("the approval waits for every package", () => {
  const { exitCode, calls } = release("approval", "1.2.3");
  expect(calls.map((line) => line.split(":")[0])).toEqual([
    "Waiting for @odradek/streams@1.2.3",
    "Waiting for odradek@1.2.3",
  ]);
  expect(exitCode).toBe(0);
});

test("the rehearsal does all that the image's step does, except the push", () => {
  const variables = { IMAGE: "host/a/b", REGISTRY_USER: "u", REGISTRY_PASSWORD: "secret" };
  const withoutPush = release("image", "1.2.3", variables).calls.map((call) => call.replace(" --push", ""));
  expect(release("rehearse", "1.2.3", variables).calls).toEqual(withoutPush);
});

test("both targets of the image go to the registry that IMAGE names, and the password is in no argument", () => {
  expect(release("image", "1.2.3")).toMatchObject({ exitCode: 1, calls: [] });
  const { calls } = release("image", "1.2.3", { IMAGE: "host/a/b", REGISTRY_USER: "u", REGISTRY_PASSWORD: "secret" });
  const build =
    "buildx build --push --platform linux/amd64,linux/arm64 --build-arg VERSION=1.2.3 --build-arg REVISION=abc";
  expect(calls).toEqual([
    "login host --username u --password-stdin",
    `${build} --target standard --tag host/a/b:1.2.3 .`,
    `${build} --target nonroot --tag host/a/b:1.2.3-nonroot .`,
  ]);
});

test("the release gets every file", () => {
  const [call] = release("files", "1.2.3").calls;
  expect(call).toStartWith("release create v1.2.3 build/release/SHA256SUMS build/release/file --verify-tag");
});
