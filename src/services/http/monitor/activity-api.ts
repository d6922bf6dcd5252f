/**
 * DescribeActivity, an API of Odradek's own between brokers: the figures of a node's topics, groups and clients. It
 * needs CLUSTER_ACTION, and ApiVersions does not list it.
 */

import { newDescribeActivity } from "../../../../protocol/generated/own/describe-activity.ts";
import type { Message } from "../../../../protocol/message.ts";
import { convertRequest } from "../../../../protocol/own/convert.ts";
import { type Api, ownApi } from "../../../broker/apis/handler/api.ts";
import { onCluster } from "../../../broker/apis/security/access.ts";
import type { Activity, ActivityRequest } from "./activity.ts";
import type { Monitor } from "./monitor.ts";

/** By their number on the wire. 1 and 2 are retired. */
const kinds = ["topics", null, null, "clients"] as const;

export const DescribeActivity: Message<ActivityRequest, Activity> = convertRequest(newDescribeActivity<Activity>(), {
  fromWire: ({ of, names }): ActivityRequest => ({ of: kinds[of] ?? null, names }),
  toWire: ({ of, names }) => ({ of: of === null ? -1 : kinds.indexOf(of), names }),
});

export const activityApi = (monitor: Monitor): Api<ActivityRequest, Activity> =>
  ownApi({
    message: DescribeActivity,
    access: [onCluster("CLUSTER_ACTION")],
    errorResponse: (_, errorCode) => ({ errorCode }),
    handle: async (services, request) => (await import("./activity.ts")).localActivity(services, monitor, request),
  });
