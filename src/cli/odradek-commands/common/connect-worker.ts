/** How a command reaches the REST API of a Connect worker. */
import { messageOf } from "../../../../base/message-of.ts";
import { type TicketSource, Workers } from "../../../services/http/connect/workers.ts";
import { ticketsFrom } from "../../frame/connect-tickets.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed, connectionOptions, type OptionValues, ToolError } from "../../frame/tool.ts";

const DEFAULT_URL = "http://localhost:8083";
const PASSWORD = "USER:PASSWORD@ in the worker's URL";

export interface WorkerAddress {
  /** It may have `user:password@`. */
  readonly url: string;
  readonly tickets: TicketSource;
}

export const connectorPath = (name: string): string => `/connectors/${encodeURIComponent(name)}`;

function userInfoOf({ username, password }: URL): string {
  try {
    return decodeURIComponent(`${username}:${password}`);
  } catch {
    throw new ToolError(
      "The user or password in the worker's URL has a % that starts no valid escape. Write it as %25.",
    );
  }
}

/** @throws CommandFailed, whose cause is the `HttpError` */
export async function callWorker<Result>(
  worker: WorkerAddress,
  method: string,
  path: string,
  body?: object,
): Promise<Result> {
  const url = /^https?:\/\//i.test(worker.url) ? URL.parse(worker.url) : null;
  if (url === null) throw new ToolError("The worker's URL must have the form http://HOST:PORT or https://HOST:PORT.");
  const workers = new Workers([url.origin + url.pathname], url.username && userInfoOf(url), worker.tickets, PASSWORD);
  return await workers.call<Result>(method, path, body).catch((cause) => {
    throw new CommandFailed(messageOf(cause), { cause });
  });
}

/** The connection to the cluster is used only to log in to the worker. */
export const workerOptions = {
  ...connectionOptions,
  url: {
    value: "url",
    help: `A Connect worker, with USER:PASSWORD@ if it needs them. Default: $ODRADEK_CONNECT_URL, or ${DEFAULT_URL}.`,
  },
} as const;

export function workerOf(options: OptionValues<typeof workerOptions>, context: ToolContext): WorkerAddress {
  const url = options.url ?? context.io.env.ODRADEK_CONNECT_URL ?? DEFAULT_URL;
  return { url, tickets: ticketsFrom(() => context.connect(options), PASSWORD) };
}
