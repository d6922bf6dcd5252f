/** odradek controllers: replaces a controller or its disk, and recovers a quorum that has lost its majority. */
import { recover } from "./controllers/recover.ts";
import { replace } from "./controllers/replace.ts";
import type { ToolGroup } from "./frame/tool.ts";

export const command: ToolGroup = { parser: "argparse4j", options: {}, subcommands: { replace, recover } };
