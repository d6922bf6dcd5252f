/** Serves APIs that only Odradek has: DescribeEventLoop, for `odradek doctor`, WriteSchemas and RestoreTopics. */

import { type AnyApi, api } from "../broker/apis/handler/api.ts";
import { onCluster } from "../broker/apis/security/access.ts";
import { faultsOf } from "../broker/lifecycle/health/faults.ts";
import { DescribeEventLoop } from "../client/network/describe-event-loop.ts";
import { restoreTopics } from "../services/backup/broker/api.ts";
import { exportScramKeys } from "../services/backup/broker/scram-keys-api.ts";
import { writeSchemas } from "../services/registry/write-api.ts";

const describeEventLoop = api({
  message: DescribeEventLoop,
  versions: [0, 0],
  listeners: ["broker"],
  advertised: false,
  access: [onCluster("DESCRIBE")],
  errorResponse: (_, errorCode) => ({ errorCode }),
  handle: ({ clock, audit, health }) => ({
    errorCode: 0,
    report: clock.loop?.report(),
    audit: audit?.queue?.status() ?? null,
    faults: faultsOf(health),
  }),
});

export function withOwnApis(apis: ReadonlyMap<number, AnyApi>): ReadonlyMap<number, AnyApi> {
  return new Map<number, AnyApi>([
    ...apis,
    [DescribeEventLoop.key, describeEventLoop],
    [writeSchemas.message.key, writeSchemas],
    [restoreTopics.message.key, restoreTopics],
    [exportScramKeys.message.key, exportScramKeys],
  ]);
}
