/** Runs a switch so that Ctrl-C cancels it. The brokers do the work, and would otherwise go on. */
import { messageOf } from "../../../../base/message-of.ts";
import { printable } from "../../../../base/printable.ts";
import type { Client } from "../../../client/client.ts";
import { sendCommand } from "../../../services/mirror/send-command.ts";
import type { MirrorCommand, Promotion } from "../../../services/mirror/types.ts";
import type { ToolContext } from "../../frame/context.ts";
import { ToolError } from "../../frame/tool.ts";

const RETRY_MS = 500;

export async function interruptibleSwitch(
  client: Client,
  context: ToolContext,
  command: Extract<MirrorCommand, { action: "switch" }>,
): Promise<Promotion> {
  const { name, source } = command;
  let isRunning = true;
  let cancelled = Promise.resolve(false);
  /** It tries again, because it may overtake the switch on the way to the coordinator. */
  const cancel = async (): Promise<boolean> => {
    for (let shown = ""; isRunning; await client.sleep(RETRY_MS)) {
      const reason = await sendCommand(client, { action: "cancel", name, source }).then(() => null, messageOf);
      if (reason === null) return true;
      if (reason !== shown) context.printError(printable(`${isRunning ? "The switch goes on. " : ""}${reason}`));
      shown = reason;
    }
    return false;
  };
  context.io.onInterrupt(() => {
    cancelled = cancel();
    context.printError(
      `Cancelling the switch. If you do not wait for that, it may go on: odradek mirror cancel ${name} stops it.`,
    );
  });
  const [outcome] = await Promise.allSettled([sendCommand(client, command)]);
  isRunning = false;
  if (outcome.status === "fulfilled") return outcome.value;
  throw (await cancelled) ? new ToolError("The switch is cancelled, and the source is writable.") : outcome.reason;
}
