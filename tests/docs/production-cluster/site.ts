/** Three machines on which the parts of the replay type the manual's commands. Only in namespaces of their own. */
import assert from "node:assert/strict";
import * as fs from "node:fs";
import { createBridge, Machine } from "../../harness/machines.ts";
import { root, temporary } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";

/** This script's own address, which the machines know as `db`. */
export const HUB = "10.77.0.100";
export const DATA = "/var/lib/odradek/data";
const { path, remove } = temporary("machines");
export const machines = [1, 2, 3].map((number) => new Machine(path, number));
export const [kafka1, kafka2, kafka3] = machines;
/** The placeholders of the pages, with their values. */
export const values = new Map<string, string>();
const failures: string[] = [];

const filled = (text: string): string => [...values].reduce((done, pair) => done.replaceAll(...pair), text);

export function sectionOf(page: string, title: string): string {
  // A comment in a block of commands follows no blank line.
  const sections = fs.readFileSync(`${root}/docs/${page}.md`, "utf8").split(/(?<=^|\n\n)#{1,3} /);
  return sections.find((each) => each.startsWith(title)) ?? assert.fail(`${page} has no section ${title}`);
}

export const blocksOf = (text: string, language: string): string[] =>
  [...text.matchAll(new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, "gs"))].map(([, block]) => filled(block));

/** Some sections that the replay uses are written for a cluster that was set up by hand. */
const forNode = (script: string): string =>
  script
    .replace(/ --bootstrap-server \S+| --command-config admin\.properties| --property schema.registry.url=\S+/g, "")
    .replace(/(?:bin\/)?kafka-([\w-]+)\.sh/g, "odradek $1")
    .replaceAll(" server.properties", " /etc/odradek/server.properties")
    .replace(/ \/var\/lib\/odradek(?=\s)/g, ` ${DATA}`);

/** The blocks of commands in a section that is written for any cluster. */
export const scriptsOf = (page: string, title: string): string[] =>
  blocksOf(sectionOf(page, title), "sh").map((block) => forNode(block).trim());

/** The first command in the section's sentences that contains `words`. */
export function quotedIn(page: string, title: string, words: string): string {
  const quoted = [...sectionOf(page, title).matchAll(/(?<!`)`([^`\n]+)`/g)].map(([, text]) => text);
  return forNode(quoted.find((each) => each.includes(words)) ?? assert.fail(`${title} does not have ${words}`));
}

export const save = (machine: Machine, name: string, text: string): void =>
  fs.writeFileSync(`${machine.home}/${name}`, text);

export async function enter(machine: Machine, line: string): Promise<string> {
  console.log(new Date().toISOString(), machine.name, line);
  const output = await machine.output(filled(line));
  for (const [token] of output.matchAll(/odradek1_\S+/g)) values.set("TOKEN", token);
  return output;
}

/** Runs the lines of a section that have a prompt, or those from `start` to before `end`, after `adapt`. */
export async function follow(
  page: string,
  title: string,
  start = 0,
  end = Infinity,
  adapt = (text) => text,
): Promise<string> {
  const lines = [...adapt(sectionOf(page, title)).matchAll(/^ *(kafka\d|each)\$ (.*)$/gm)].slice(start, end);
  assert(lines.length > 0, `${title} has commands`);
  let printed = "";
  for (const [, prompt, line] of lines) {
    const chosen = machines.filter(({ name }) => [name, "each"].includes(prompt));
    printed += (await Promise.all(chosen.map((machine) => enter(machine, line)))).join("");
  }
  return printed;
}

export async function eventually(machine: Machine, line: string, pattern: RegExp): Promise<void> {
  const holds = ({ stdout }) => pattern.test(stdout);
  await until(() => machine.run(line), { holds, intervalMs: 3_000, timeoutMs: 150_000 });
}

export const untilRedundant = (): Promise<void> =>
  eventually(kafka1, "odradek status", /survives the loss of any node/);

export const untilWell = (machine = kafka1): Promise<void> =>
  eventually(machine, "odradek status", /^Nothing is wrong.*survives the loss of any node/s);

/** A run takes minutes, so it goes on after a failure on which no later step depends, and reports them all. */
export async function check(name: string, step: () => Promise<unknown>): Promise<void> {
  await step().catch((failure) => {
    failures.push(`${name}: ${failure.message}`);
    console.log("FAILED", failures.at(-1));
  });
}

/** As the README does it, but kafka3 joins first, and so is node 2. */
export async function buildCluster(): Promise<void> {
  await follow("production-cluster", "Set up the first node");
  for (const range of [
    [2, 4],
    [0, 2],
    [4, 5],
  ])
    await follow("production-cluster", "Add two machines", ...range);
}

/** `programs` has the npm prefix of `installTarball` or `prepareNpm`. */
async function boot(machine: Machine, programs: string, lifetimeS?: number): Promise<void> {
  const mounts = [`${programs}/npm:/opt/node`, `${fs.realpathSync(Bun.which("node"))}:/usr/local/bin/node`];
  await machine.boot(mounts, lifetimeS);
  // The commands run as root already.
  await machine.output(`ln -s /opt/node/bin/* /usr/local/bin/; ln -s /usr/bin/env /usr/local/bin/sudo
    echo ${HUB} db >> /etc/hosts`);
}

export async function addMachine(programs: string): Promise<Machine> {
  const machine = new Machine(path, machines.length + 1);
  machines.push(machine);
  await boot(machine, programs);
  return machine;
}

/** The last line of the output lists the failures. */
export async function onMachines(programs: string, part: () => Promise<void>, lifetimeS = 900): Promise<never> {
  await check("the replay", async () => {
    await createBridge(path);
    for (const machine of machines) await boot(machine, programs, lifetimeS);
    await part();
  });
  for (const machine of machines) {
    if (failures.length > 0) failures.push((await machine.run("journalctl -u 'odradek*' -o cat -n 15")).stdout);
    await machine.destroy();
  }
  remove();
  await Bun.write(Bun.stdout, `${JSON.stringify(failures)}\n`);
  process.exit();
}
