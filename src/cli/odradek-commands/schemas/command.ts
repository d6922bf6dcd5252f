/** odradek schemas: the schema registry for people, scripts and CI. */
import type { ToolGroup } from "../../frame/tool.ts";
import { registryOptions } from "./common.ts";
import { compatibility } from "./compatibility.ts";
import { diff } from "./diff.ts";
import { list, show, usage, versions } from "./read.ts";
import { check, register } from "./submit.ts";
import { types } from "./types.ts";

export const command: ToolGroup = {
  parser: "argparse4j",
  options: registryOptions,
  subcommands: { list, show, versions, diff, check, register, compatibility, usage, types },
};
