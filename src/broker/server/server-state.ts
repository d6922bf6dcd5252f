/** What a server maintains, and handlers read. It exists before the server, which needs the handlers' services. */
import type { Clock, Logger } from "../../../base/ports.ts";
import { FailedLogins } from "../../common/security/failed-logins.ts";
import type { ListenerCounts } from "../apis/handler/listener-counts.ts";
import { OutputBudget } from "../apis/handler/output-budget.ts";
import type { Connection } from "./connection.ts";
import type { ServerSettings } from "./settings.ts";
import { Turn } from "./turn.ts";

export interface ServerState {
  readonly turn: Turn;
  /** These are members of `Services`. */
  readonly shared: {
    readonly connections: Set<Connection>;
    readonly listenerCounts: Map<string, ListenerCounts>;
    readonly failedLogins: { readonly http: FailedLogins };
    readonly output: OutputBudget;
  };
}

export function serverState(
  clock: Clock,
  logger: Logger,
  settings: Pick<ServerSettings, "outputBytesMax">,
): ServerState {
  const turn = new Turn(clock);
  const output = new OutputBudget(turn.scheduler, () => settings.outputBytesMax());
  const failedLogins = { http: new FailedLogins(clock, (line) => logger.warn(line)) };
  return { turn, shared: { connections: new Set(), listenerCounts: new Map(), failedLogins, output } };
}
