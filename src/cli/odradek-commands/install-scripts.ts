/** `odradek install-scripts`: links `kafka-NAME.sh` and `kafka-NAME` into a directory, and never replaces a file. */
import { existsSync, lstatSync, mkdirSync, realpathSync, symlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { thisInstallation } from "../frame/installation.ts";
import { CommandFailed, ToolError, tool } from "../frame/tool.ts";
import { scriptNames } from "./common/script-names.ts";

export const command = tool({
  operands: "[directory]",
  options: {},
  async run(_, context) {
    const [given, extra] = context.operands;
    if (extra !== undefined) throw new ToolError("Give one directory.");
    const searchPath = (context.io.env.PATH ?? "")
      .split(delimiter)
      .filter((entry) => entry !== "")
      .map((entry) => context.path(entry));
    const directory =
      given === undefined ? searchPath.find((entry) => existsSync(join(entry, "odradek"))) : context.path(given);
    if (directory === undefined)
      throw new ToolError("odradek is not on the PATH; name a directory, such as ~/.local/bin.");
    // Unless the user chose the directory, a link must not hide another Kafka further down the PATH either.
    const places = given === undefined ? searchPath : [directory];
    const { kind, path } = thisInstallation();
    let linked = 0;
    for (const script of scriptNames(context.tools)) {
      const target = kind === "binary" ? path : join(path, "bin", `${script}.sh`);
      for (const name of [`${script}.sh`, script]) {
        const other = places.map((place) => join(place, name)).find((file) => isOccupied(file, target));
        if (other === undefined) link(target, directory, name);
        else context.printError(`Skipped ${name}: ${other} exists.`);
        if (other === undefined) linked++;
      }
    }
    context.print(`${linked} scripts are linked in ${directory}.`);
    if (!searchPath.includes(directory)) context.print("Add that directory to the PATH to use them.");
  },
});

function isOccupied(file: string, target: string): boolean {
  if (existsSync(file)) return realpathSync(file) !== realpathSync(target);
  try {
    return lstatSync(file).isSymbolicLink(); // a broken link is not ours to replace either
  } catch {
    return false;
  }
}

function link(target: string, directory: string, name: string): void {
  try {
    mkdirSync(directory, { recursive: true });
    if (!existsSync(join(directory, name))) symlinkSync(target, join(directory, name));
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    throw new CommandFailed(`Cannot write to ${directory} (${code}); name another directory, such as ~/.local/bin.`, {
      cause,
    });
  }
}
