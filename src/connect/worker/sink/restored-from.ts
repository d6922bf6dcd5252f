/** Asks the brokers whether a sink's topic was restored from a backup. */
import { messageOf } from "../../../../base/message-of.ts";
import { describeConfigs } from "../../../client/admin/configs.ts";
import type { Client } from "../../../client/client.ts";
import { parseRestoredFrom, RESTORED_FROM_SETTING, type RestoredFrom } from "../../../common/config/restored-from.ts";
import { RetriableError } from "../../api/errors.ts";

/** @throws RetriableError, also while the restore is running, because its end offsets are not known yet */
export async function restoredFromOf(client: Client, topic: string): Promise<RestoredFrom | null> {
  const described = await describeConfigs(client, "topic", [topic]).catch((cause: unknown) => {
    throw new RetriableError(`Cannot tell whether topic ${topic} was restored: ${messageOf(cause)}`, { cause });
  });
  const textOf = (setting: string): string => described.get(topic)?.find(({ name }) => name === setting)?.value ?? "";
  if (textOf("odradek.mirror").startsWith("restore:")) throw new RetriableError(`Topic ${topic} is being restored`);
  return parseRestoredFrom(textOf(RESTORED_FROM_SETTING));
}
