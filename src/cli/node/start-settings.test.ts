import { afterEach, beforeEach, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { machinePorts } from "../../common/runtime/ports.ts";
import { parseArguments } from "../arguments.ts";
import { readStorageSettings } from "../frame/node-settings.ts";
import type { StartArguments } from "../frame/start-arguments.ts";
import { readStartSettings } from "./start-settings.ts";

const { disk } = machinePorts(() => ({ debug() {}, info() {}, warn() {}, error() {} }));
let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "odradek-settings-"));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

async function read(argv: string[], environment: Record<string, string> = {}) {
  const args = parseArguments(["start", ...argv], environment) as StartArguments;
  return (await readStartSettings(args, disk, folder)).config;
}

function write(name: string, content: string): string {
  writeFileSync(join(folder, name), content);
  return name;
}

function formatted(name: string, nodeId = 1): void {
  mkdirSync(join(folder, name), { recursive: true });
  write(`${name}/meta.properties`, `version=1\nnode.id=${nodeId}\ncluster.id=c\ndirectory.id=${encodeURI(name)}\n`);
}

test("a named pipe is read to its end", async () => {
  const pipe = join(folder, "pipe");
  Bun.spawnSync(["mkfifo", pipe]);
  write("long", `${"# more than a pipe buffers\n".repeat(5000)}node.id=8\nlog.dirs=piped\n`);
  formatted("piped", 8); // whatever the default directory of this machine holds
  const writer = Bun.spawn(["sh", "-c", "cat long > pipe"], { cwd: folder });
  expect(await read([pipe])).toMatchObject({ nodeId: 8, logDirs: [`${folder}/piped`] });
  await writer.exited;
});

test("an endless stream and an empty one are refused", async () => {
  await expect(read(["/dev/zero"])).rejects.toThrow("larger than the limit of 1 MiB");
  await expect(read(["/dev/null"])).rejects.toThrow("/dev/null: The file has no settings");
});

test.each([
  ["log.dir without a file", () => read(["--override", "log.dir=new"]), "data", "new"],
  ["a UTF-8 path", () => read([write("f", "log.dirs=café")]), "cafÃ©", "café"],
  ["a key after a byte order mark", () => read([write("f", "\ufefflog.dirs=new\nlog.dir=old")]), "old", "new"],
  [
    "a Bitnami variable",
    () => read(["--override", "log.dirs=old", "--environment"], { KAFKA_CFG_LOG_DIRS: "new" }),
    "old",
    "new",
  ],
  ["formatting", async () => readStorageSettings(write("f", "log.dirs=café"), disk, folder), "cafÃ©", "café"],
])("%s does not strand the data of version 0.1.0", async (_, start, old, now) => {
  formatted(old);
  await expect(start()).rejects.toThrow(
    `${folder}/${now} is empty, but Odradek 0.1.0 misread this configuration and used ${folder}/${old},`,
  );
  renameSync(join(folder, old), join(folder, now));
  expect(await start()).toMatchObject({ logDirs: [`${folder}/${now}`], notes: [] });
});

test("data in both places is a warning", async () => {
  formatted("data");
  formatted("new");
  expect((await read(["--override", "log.dir=new"])).notes).toEqual([expect.stringContaining(`used ${folder}/data,`)]);
});

test.each(['"disk"', "disk # the fast one", "~/disk", "$HOME/disk", "{{ disk }}", "C:\\\\disk"])(
  "log.dirs=%s is refused unless the directory exists",
  async (value) => {
    const file = write("f", `log.dirs=${value}`);
    await expect(read([file])).rejects.toThrow("log.dirs has");
    mkdirSync(join(folder, value.replace("\\\\", "\\")), { recursive: true });
    expect((await read([file])).logDirs).toHaveLength(1);
  },
);

test("broker.id=-1 takes the id of the directory, and cluster.id is kept", async () => {
  formatted("logs", 1007);
  const config = await read([write("f", "broker.id=-1\nlog.dirs=logs\ncluster.id=c")]);
  expect(config).toMatchObject({ nodeId: 1007, clusterId: "c", notes: [] });
});

test("formatting needs no JAAS configuration", () => {
  const file = write("f", "listeners=SASL_PLAINTEXT://:1\nsecurity.inter.broker.protocol=SASL_PLAINTEXT\nlog.dirs=d");
  expect(readStorageSettings(file, disk, folder).logDirs).toEqual([`${folder}/d`]);
});
