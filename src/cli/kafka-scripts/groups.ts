/** kafka-groups: lists the groups of all types. */
import { isConsumerProtocol, listGroups } from "../../client/admin/groups.ts";
import { connectionOptions, jsonOption, tool } from "../frame/tool.ts";
import { inNameOrder } from "./common/java.ts";

const kinds = ["consumer", "share", "streams"] as const;
const kind = { conflicts: [...kinds, "group-type", "protocol"] } as const;

export const command = tool({
  options: {
    ...connectionOptions,
    list: { required: true, help: "List the groups." },
    "group-type": { value: "type", choices: ["classic", ...kinds], help: "Only groups of this type." },
    protocol: { value: "protocol", help: "Only groups of this protocol type." },
    consumer: { ...kind, help: "Only consumer groups, classic ones too." },
    share: { ...kind, help: "Only share groups." },
    streams: { ...kind, help: "Only streams groups." },
    ...jsonOption(),
  },
  scriptFailure: ({ message }) => ({ text: `Error while executing groups command : ${message}`, exitCode: 1 }),
  async run(options, context) {
    const type = options.share ? "share" : options.streams ? "streams" : options["group-type"];
    const groups = inNameOrder(await listGroups(await context.connect(options)), ({ groupId }) => groupId)
      .filter(({ groupType }) => type === undefined || groupType.toLowerCase() === type)
      .filter(({ protocolType }) => protocolType === (options.protocol ?? protocolType))
      .filter(({ protocolType }) => !options.consumer || isConsumerProtocol(protocolType))
      .map(({ groupId, groupType, protocolType }) => ({
        groupId,
        type: groupType.replace(/^./, (first) => first.toUpperCase()),
        protocol: protocolType,
      }));
    if (options.json) return context.printJson(groups);
    const rows = groups.map((group) => Object.values(group));
    const width = rows.flat().reduce((max, { length }) => Math.max(max, length), 20);
    const line = (cells: string[]): string => cells.map((cell) => cell.padEnd(width)).join(" ");
    context.print(line(["GROUP", "TYPE", "PROTOCOL"]));
    for (const row of rows) context.print(`${line(row)} `);
  },
});
