/** odradek controllers: replaces a controller or its disk, and recovers a quorum that has lost its majority. */

import type { ToolGroup } from "../../frame/tool.ts";
import { recover } from "./recover.ts";
import { replace } from "./replace.ts";

export const command: ToolGroup = { parser: "argparse4j", options: {}, subcommands: { replace, recover } };
