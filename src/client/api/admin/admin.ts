/** The public admin client. */
import { Connection, type Context } from "../connection.ts";
import { connectionEvents } from "../events.ts";
import { checkOptions, expect, is } from "../options.ts";
import type { AdminConfig, KafkaAdmin } from "../types/admin.ts";
import type { ConnectionEventMap } from "../types/config.ts";
import { clusterMethods } from "./cluster.ts";
import { groupMethods } from "./groups.ts";
import type { AdminMethods, Call, Check, RequestName } from "./method.ts";
import { quotaMethods } from "./quotas.ts";
import { topicMethods } from "./topics.ts";

const events = connectionEvents("admin");
const methods: AdminMethods = { ...topicMethods, ...groupMethods, ...clusterMethods, ...quotaMethods };

export function createAdmin(context: Context, given: AdminConfig): KafkaAdmin {
  const config = checkOptions("admin", given, { retry: is.object }, context.logger.warn);
  const connection = new Connection(context, { namespace: "Admin", events, retry: [config.retry], properties: {} });
  const checked: Check = (subject, given, rules, ...required) => {
    const options = checkOptions(subject, given, rules, connection.warn);
    for (const name of required) expect(`option ${name} of ${subject}`, options[name], rules[name]);
    return options;
  };
  const bound = Object.entries(methods as Record<string, (call: Call, ...args: never[]) => Promise<unknown>>).map(
    ([name, method]) => [name, (...args: never[]) => connection.call((client) => method({ client, checked }, ...args))],
  );
  return {
    ...connection.methods<ConnectionEventMap<"admin">>(async () => {}),
    ...(Object.fromEntries(bound) as Pick<KafkaAdmin, RequestName>),
    events,
  };
}
