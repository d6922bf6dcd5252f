/** `odradek restore`: writes the topics of a backup into a cluster, at their old offsets and as of any time. */
import { settingProblem } from "../../../services/backup/restore/cluster-state.ts";
import { restoreOffsets } from "../../../services/backup/restore/offsets.ts";
import { restore } from "../../../services/backup/restore/restore.ts";
import { connectionOptions, jsonOption, ToolError, tool } from "../../frame/tool.ts";
import {
  excludeOption,
  newTransfer,
  patternOf,
  printable,
  reportProblems,
  throttleOption,
  withArchive,
} from "../backup/common.ts";
import { timeOf } from "../common/time-option.ts";
import { offsetPlanLines, offsetSummaryLines, planLines, summaryLines } from "./report.ts";

function pairsOf(flag: string, form: string, texts: readonly string[]): Map<string, string> {
  const pairs = new Map<string, string>();
  for (const text of texts) {
    const [, name, value = ""] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
    if (name === undefined) throw new ToolError(`--${flag} takes ${form}.`);
    if (pairs.has(name)) throw new ToolError(`--${flag} names ${name} twice.`);
    pairs.set(name, value);
  }
  return pairs;
}

export const command = tool({
  options: {
    ...connectionOptions,
    from: { value: "url", required: true, help: "The location of the backups: s3://bucket/prefix or a directory." },
    topics: { value: "regex", help: "Only these topics and their groups. Default: all, with ACLs and quotas." },
    ...excludeOption,
    until: { value: "time", help: "As of this time: ISO 8601, or seconds or ms since 1970. Default: the last backup." },
    rename: { value: "old=new", repeatable: true, help: "Restore a topic under another name." },
    config: {
      value: "name=value",
      repeatable: true,
      help: "A setting for all restored topics, in place of the backup's.",
    },
    skip: { value: "object", repeatable: true, help: "Do without this missing or corrupt segment, and leave a gap." },
    "broker-settings": { help: "Also add the dynamic settings of brokers, groups and client metrics." },
    users: { help: "Also add the SCRAM users." },
    "other-registry": { help: "The readers use another registry than this cluster's: compare and add no schemas." },
    "offsets-only": {
      conflicts: ["users", "broker-settings"],
      help: "Only set groups' offsets, in topics that exist.",
    },
    group: { value: "id", repeatable: true, needs: ["offsets-only"], help: "A group whose offsets to set." },
    "all-groups": {
      needs: ["offsets-only"],
      conflicts: ["group"],
      help: "Set the offsets of all groups in the backup.",
    },
    "dry-run": { help: "Print what would be restored, and change nothing." },
    ...throttleOption,
    ...jsonOption(),
  },
  async run(options, context) {
    const topics = patternOf("topics", options.topics);
    const exclude = patternOf("exclude", options.exclude);
    const untilMs = timeOf("until", options.until);
    const renames = pairsOf("rename", "OLD=NEW", options.rename);
    const settings = Object.fromEntries(pairsOf("config", "NAME=VALUE", options.config));
    for (const [name, value] of Object.entries(settings)) {
      const problem = settingProblem(name, value);
      if (problem !== null) throw new ToolError(`--config: ${problem}.`);
    }
    if (options["offsets-only"] && options.group.length === 0 && !options["all-groups"]) {
      throw new ToolError("--offsets-only needs --group or --all-groups.");
    }
    const print = (lines: readonly string[]): void => {
      if (!options.json) for (const line of lines) context.print(printable(line));
    };
    const printPlan = (lines: readonly string[]): Promise<void> => {
      print(lines);
      return context.io.flush();
    };
    const finish = (report: { readonly problems: readonly string[] }, summary: readonly string[]): number => {
      if (options.json) context.printJson(report);
      print(summary);
      return reportProblems(report.problems, context);
    };
    const transfer = newTransfer("Restoring", options.throttle, context);
    const isDryRun = options["dry-run"];
    return withArchive("from", options.from, options, context, async (archive) => {
      const client = await context.connect(options, { defaults: [["client.id", "odradek-restore"]] });
      const common = { client, archive, transfer, topics, exclude, untilMs, renames, isDryRun };
      if (options["offsets-only"]) {
        const groupIds = options["all-groups"] ? null : options.group;
        const report = await restoreOffsets({
          ...common,
          groupIds,
          onPlan: (plan) => printPlan(offsetPlanLines(plan)),
        });
        return finish(report, offsetSummaryLines(report, isDryRun));
      }
      const report = await restore({
        ...common,
        settings,
        skipped: options.skip,
        hasOtherRegistry: options["other-registry"],
        hasUsers: options.users,
        hasDynamicSettings: options["broker-settings"],
        onPlan: (plan) => printPlan(planLines(plan)),
      });
      return finish(report, summaryLines(report, isDryRun));
    });
  },
});
