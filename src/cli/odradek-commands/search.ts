/** `odradek search`: prints the records of a topic that pass some filters. It needs only what a consumer needs. */

import { decodeAsChoices } from "../../services/search/decode/choices.ts";
import type { SearchProgress, SearchQuery, SearchSummary } from "../../services/search/types.ts";
import type { ToolContext } from "../frame/context.ts";
import { connectionOptions, tool } from "../frame/tool.ts";
import { filterOptions, filterQuery } from "./common/search-filters.ts";
import { registryOptions, schemasOf } from "./common/topic-registry.ts";
import { filterWarning, openSearch } from "./common/topic-search.ts";

const INTERRUPTED = 130;

export const command = tool({
  options: {
    ...connectionOptions,
    topic: { value: "topic", required: true, help: "The topic to search." },
    ...filterOptions,
    "newest-first": { help: "Search backward from the end." },
    "isolation-level": {
      value: "level",
      choices: ["read_uncommitted", "read_committed"],
      default: "read_committed",
      help: "read_committed leaves out aborted records, and ends at the first open transaction.",
    },
    "key-as": { value: "format", choices: decodeAsChoices, default: "auto", help: "How to decode keys." },
    "value-as": { value: "format", choices: decodeAsChoices, default: "auto", help: "How to decode values." },
    ...registryOptions,
  },
  topicOperand: true,
  async run(options, context) {
    const query = {
      ...filterQuery(options, context),
      isolation: options["isolation-level"],
      keyAs: options["key-as"],
      valueAs: options["value-as"],
      direction: options["newest-first"] ? "backward" : "forward",
    } as SearchQuery;
    const client = await context.connect(options, { defaults: [["client.id", "odradek-search"]] });
    const schemas = await schemasOf(options, context, async () => client);
    const search = await openSearch(context, client, options, query, schemas);
    for await (const found of search.run()) {
      const lines = [...found];
      for (let at = 0; at < lines.length && schemas.hasNew(); at++)
        lines[at] = await schemas.withSchemas(lines[at] as string);
      if (lines.length > 0) context.print(withoutC1Controls(lines.join("\n")));
      await context.io.flush();
      if (context.io.isTerminal.stderr) context.progress(progressText(search.progress));
    }
    return report(search.summary, context);
  },
});

const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

const withoutControls = (text: string): string => text.replace(/\p{Cc}/gu, escaped);

/** JSON leaves the control characters from U+007F on as they are, and a terminal may act on them. */
function withoutC1Controls(json: string): string {
  // Both tests use vector instructions, and are many times as fast as the pattern.
  const isPlain = Buffer.byteLength(json) === json.length && !json.includes("\x7f");
  return isPlain ? json : json.replace(/[\x7f-\x9f]/g, escaped);
}

const counted = (count: number, one: string, many = `${one}s`): string =>
  `${count.toLocaleString("en")} ${count === 1 ? one : many}`;

const amountText = ({ scannedRecords, scannedBytes }: SearchProgress): string =>
  `${counted(scannedRecords, "record")} (${(scannedBytes / 2 ** 20).toFixed(1)} MiB)`;

const progressText = (progress: SearchProgress): string =>
  `${Math.floor((100 * progress.scannedOffsets) / progress.totalOffsets)}%: ${amountText(progress)}`;

function report(summary: SearchSummary, context: ToolContext): number {
  const { stopped, matches, unread, skipped } = summary;
  const warn = (message: string): void => context.warn(withoutControls(message));
  const unanswered = filterWarning(summary);
  if (unanswered !== null) warn(unanswered);
  if (skipped !== null) warn(`Skipped ${counted(skipped.records, "record")}. ${skipped.reason}`);
  if (summary.deletedRecords) warn(`Missed ${counted(summary.deletedRecords, "record")}, deleted during the search.`);
  for (const { partition, error, message } of unread)
    warn(`Partition ${partition} was not read: ${message} (${error})`);
  const endings = { end: "", limit: " Stopped at --max-messages.", cancelled: " Interrupted.", incomplete: "" };
  const hasGaps = unread.length > 0 || skipped !== null;
  const found = `${counted(matches, "match", "matches")} in ${amountText(summary)}.`;
  context.printError(`${found}${endings[stopped]}${hasGaps ? " The search is incomplete." : ""}`);
  return stopped === "cancelled" ? INTERRUPTED : Number(hasGaps);
}
