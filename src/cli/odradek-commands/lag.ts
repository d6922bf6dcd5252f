/** `odradek lag`: how many records the groups have not consumed yet. */
import { compareText } from "../../../base/compare-text.ts";
import { printable } from "../../../base/printable.ts";
import { counted } from "../../../base/text.ts";
import { listGroups } from "../../client/admin/groups.ts";
import { type GroupLag, groupLags, type PartitionLag } from "../../client/admin/lag.ts";
import type { Client } from "../../client/client.ts";
import { isOutage } from "../../client/errors.ts";
import { similar } from "../../common/config/spelling.ts";
import { isRequestFailure } from "../../services/doctor/finding.ts";
import { type Column, formatTable } from "../frame/text.ts";
import { CommandFailed, connectionOptions, ToolError, tool } from "../frame/tool.ts";
import { onInterrupt } from "../kafka-scripts/console-io/common.ts";
import { connectionFlags } from "./common/diagnosis.ts";

const VERDICT_WAIT_MS = 3_000;
const CLEAR_SCREEN = "\x1b[H\x1b[2J";

export const command = tool({
  operands: "[GROUP]",
  options: {
    ...connectionOptions,
    watch: { short: "w", help: "Print it again and again, until Ctrl-C." },
    interval: { value: "seconds", type: "int", needs: ["watch"], help: "The time between two outputs. Default: 2s." },
    json: { help: "Print the groups with their partitions as JSON; with --watch, one line each time." },
  },
  async run(options, context) {
    const [groupId, other] = context.operands;
    const { interval = 2, json, watch } = options;
    if (other !== undefined) throw new ToolError("Name one group, or none for all groups.");
    if (interval < 1) throw new ToolError("--interval should be at least one second.");
    const client = await context.connect(options, { defaults: [["client.id", "odradek-lag"]] });
    const show = async (): Promise<number> => {
      const groups = await lagsOf(client, groupId);
      if (watch && !json) context.io.write(context.io.isTerminal.stdout ? CLEAR_SCREEN : "\n");
      if (watch && !json) context.print(new Date(client.ports.clock.nowMs()).toISOString());
      if (json) context.print(JSON.stringify(groups, null, watch ? 0 : 2));
      else context.print(printable((groupId === undefined ? groupLines : partitionLines)(groups).join("\n")));
      for (const { group, problem } of groups)
        if (problem !== null) context.printError(printable(`${group}: ${problem}`));
      for (const line of await heldQueueLines(client, groups, connectionFlags(options, context)))
        context.printError(printable(line));
      await context.io.flush();
      return Number(groups.some(({ problem }) => problem !== null));
    };
    if (!watch) return show();
    const signalExitCode = onInterrupt(context, () => client.close());
    await show();
    for (;;) {
      await client.sleep(interval * 1_000);
      if (signalExitCode() !== null) return signalExitCode() as number;
      await show().catch((failure: Error) => {
        if (signalExitCode() !== null) return;
        if (!isOutage(failure)) throw failure;
        context.printError(`The lag is unknown now: ${failure.message}`);
      });
    }
  },
});

async function lagsOf(client: Client, groupId: string | undefined): Promise<GroupLag[]> {
  const consuming = (await listGroups(client)).filter(({ protocolType }) => PROTOCOLS.includes(protocolType));
  const wanted = consuming.filter((each) => (groupId ?? each.groupId) === each.groupId);
  if (groupId !== undefined && wanted.length === 0) {
    const meant = similar(
      groupId,
      consuming.map((each) => each.groupId),
    );
    const hint = meant === undefined ? "" : ` Did you mean ${printable(meant)}?`;
    throw new CommandFailed(`There is no consumer group ${groupId} that this user may describe.${hint}`);
  }
  return (await groupLags(client, wanted)).sort((a, b) => compareText(a.group, b.group));
}

/** Only the leaders know which job keeps failing, and they report that through the cluster's status. */
async function heldQueueLines(client: Client, groups: readonly GroupLag[], connection: string): Promise<string[]> {
  const behind = new Set(groups.filter(({ type, lag }) => type === "share" && lag).map(({ group }) => group));
  if (behind.size === 0) return [];
  const { readVerdict } = await import("../../services/doctor/read-verdict.ts");
  // The lag is printed also for a user who may not read the status.
  const verdict = await readVerdict(client, { connection, waitMs: VERDICT_WAIT_MS }).catch((failure: unknown) => {
    if (!isRequestFailure(failure)) throw failure;
    return null;
  });
  return (verdict?.findings ?? [])
    .filter(({ code, subject = "" }) => code === "queue-held-up" && behind.has(subject))
    .map(({ message, effect, fix }) => `${message} ${effect} ${fix}`);
}

/** Of the groups that read topics. A group of Connect workers, for example, has another. */
const PROTOCOLS = ["", "consumer", "share", "streams"];

const column = <Row>(title: string, cell: Column<Row>["cell"]): Column<Row> => ({
  title,
  cell,
  width: title.length,
  grows: true,
});

const table = <Row>(columns: readonly Column<Row>[], rows: readonly Row[]): string[] =>
  formatTable(columns, rows, "  ").map((line) => line.trimEnd());

function groupLines(groups: readonly GroupLag[]): string[] {
  if (groups.length === 0) return ["There are no consumer groups."];
  const columns: Column<GroupLag>[] = [
    column("GROUP", ({ group }) => group),
    column("STATE", ({ state }) => state),
    column("LAG", ({ lag }) => lag),
    column("TOPICS", ({ partitions }) => [...new Set(partitions.map(({ topic }) => topic))].join(", ") || null),
  ];
  return table(columns, groups);
}

function partitionLines(groups: readonly GroupLag[]): string[] {
  const columns: Column<PartitionLag>[] = [
    column("TOPIC", ({ topic }) => topic),
    column("PARTITION", ({ partition }) => partition),
    column("OFFSET", ({ offset }) => offset ?? "none"),
    column("END-OFFSET", ({ endOffset }) => endOffset),
    column("LAG", ({ lag }) => lag),
  ];
  return groups.flatMap((each) => [...table(columns, each.partitions), summaryOf(each)]);
}

function summaryOf({ group, state, lag, problem, partitions }: GroupLag): string {
  const without = partitions.filter(({ offset }) => offset === null).length;
  if (problem === null && without === partitions.length) return `Group ${group} is ${state}. It has no offsets.`;
  const rest = without === 0 ? "" : `, not counting ${counted(without, "partition")} without an offset`;
  return `Group ${group} is ${state}. Its lag is ${lag === null ? "unknown" : lag + rest}.`;
}
