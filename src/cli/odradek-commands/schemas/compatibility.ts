/** `odradek schemas compatibility`: reads or sets the level that a subject's new versions are checked with. */

import { printable } from "../../../../base/printable.ts";
import { COMPATIBILITY_LEVELS } from "../../../common/schemas/compatibility.ts";
import type { SubjectConfig } from "../../../common/schemas/registry-api.ts";
import { ToolError } from "../../frame/tool.ts";
import { subcommand } from "./common.ts";

export const compatibility = subcommand({
  summary: "Print a subject's compatibility level, or set it to LEVEL.",
  operands: "[SUBJECT] [LEVEL]",
  options: {
    global: { help: "Instead of a SUBJECT: the level of all subjects that have none of their own." },
    new: { conflicts: ["global"], help: "Set the level although the subject has no version yet." },
  },
  async run(registry, options, context) {
    const [subject, word, surplus] = options.global ? [null, ...context.operands] : context.operands;
    if (subject === undefined || subject === "" || surplus !== undefined) {
      throw new ToolError("Give either a SUBJECT or --global, and then a LEVEL if you want to set one.");
    }
    const wanted = COMPATIBILITY_LEVELS.find((each) => each === word?.toUpperCase());
    if (word !== undefined && wanted === undefined) {
      throw new ToolError(`A level is one of ${COMPATIBILITY_LEVELS.join(", ")}, not '${word}'.`);
    }
    // The registry takes a level for any name, so a misspelled one would change nothing that the user means.
    if (subject !== null && !options.new && (await registry.version(subject, "latest")) === null) {
      throw new ToolError(`The registry has no subject ${subject}. For one that is yet to be registered, add --new.`);
    }
    const path = subject === null ? "/config" : `/config/${encodeURIComponent(subject)}`;
    const read = async (): Promise<string | undefined> =>
      (await registry.request<SubjectConfig>("GET", `${path}?defaultToGlobal=true`)).compatibilityLevel;
    const before = await read();
    if (wanted !== undefined) await registry.request("PUT", path, { compatibility: wanted });
    const level = wanted ?? before;
    if (options.json) context.printJson({ subject, level, ...(wanted !== undefined && { before }) });
    else if (wanted === undefined) context.print(`${level}`);
    else context.print(`The level of ${printable(subject ?? "the registry")} is now ${level}. It was ${before}.`);
    return 0;
  },
});
