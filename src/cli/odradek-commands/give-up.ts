/** `odradek replicas give-up`: lists the logs that brokers miss, and starts them empty. */
import { counted } from "../../../base/text.ts";
import { GiveUpLogs, type GiveUpLogsRequest, type MissingLog } from "../../../protocol/own/messages/give-up-logs.ts";
import { resultOf } from "../../../protocol/own/messages/json-reply.ts";
import { LOST_DIRECTORIES_SETTING } from "../../broker/config/lost-directories.ts";
import { isRequestFailure } from "../../services/doctor/finding.ts";
import { CommandFailed, connectionOptions, tool } from "../frame/tool.ts";

const nameOf = ({ topic, partition }: MissingLog): string => `${topic}-${partition}`;

export const giveUp = tool({
  summary: "List the logs that a broker misses, and give up their records, so that the partitions start empty.",
  options: {
    ...connectionOptions,
    broker: { value: "id", type: "int", required: true, help: "The broker." },
    topic: { value: "topic", help: "Only the logs of this topic." },
    execute: { help: "Give up the records. Without this flag, the command only lists the logs." },
  },
  async run(options, context) {
    const { broker, topic } = options;
    const client = await context.connect(options);
    const request = async (logs: GiveUpLogsRequest["logs"]): Promise<MissingLog[]> => {
      try {
        return resultOf(await client.send(broker, GiveUpLogs, { logs }));
      } catch (failure) {
        if (!isRequestFailure(failure)) throw failure;
        throw new CommandFailed(`${failure.message} The broker must be running, with this release of Odradek.`);
      }
    };
    const missing = (await request(null)).filter((log) => log.topic === (topic ?? log.topic));
    if (missing.length === 0) {
      context.print(`Broker ${broker} misses no log${topic === undefined ? "" : ` of ${topic}`}.`);
      return 0;
    }
    for (const log of missing) {
      const place = log.path ?? (log.directoryId === null ? "its directory" : `the log directory ${log.directoryId}`);
      const fate = log.mayGiveUp
        ? "It would start empty."
        : "It is not given up: another replica may have records. Start that one, or see odradek doctor.";
      context.print(`${nameOf(log)}: ${place} is missing. ${fate}`);
    }
    const lost = missing.filter(({ mayGiveUp }) => mayGiveUp);
    if (options.execute !== true) {
      if (lost.length > 0) context.print("Nothing was changed. To give up these records, add --execute.");
      return 0;
    }
    await context.io.flush();
    const left = new Set((await request(lost)).map(nameOf));
    const done = lost.filter((log) => !left.has(nameOf(log)));
    context.print(`Broker ${broker} has started ${counted(done.length, "log")} empty.`);
    const ids = [...new Set(done.flatMap(({ directoryId }) => directoryId ?? []))];
    if (ids.length > 0) {
      context.print(`If that disk could return, add ${ids} to ${LOST_DIRECTORIES_SETTING}, so that it is refused.`);
    }
    if (done.length === missing.length) return 0;
    throw new CommandFailed(
      `Still missing: ${missing
        .map(nameOf)
        .filter((name) => left.has(name))
        .join(", ")}.`,
    );
  },
});
