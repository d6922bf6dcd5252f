/** The group coordinator's share group interface, and the dependencies it needs. */

import type { ErrorName } from "../../../../protocol/errors.ts";
import type {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
} from "../../../../protocol/generated/alter-share-group-offsets.ts";
import type {
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse,
} from "../../../../protocol/generated/delete-share-group-offsets.ts";
import type {
  DescribeShareGroupOffsetsRequestGroup,
  DescribeShareGroupOffsetsResponseGroup,
} from "../../../../protocol/generated/describe-share-group-offsets.ts";
import type { DescribedGroup } from "../../../../protocol/generated/share-group-describe.ts";
import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from "../../../../protocol/generated/share-group-heartbeat.ts";
import type { TopicPartition } from "../../../../protocol/topic-partition.ts";
import type { SharePersister } from "../../share/persister.ts";
import type { Caller, MaybePromise } from "../group-coordinator.ts";

/** No method rejects: errors are returned in the response. */
export interface ShareGroupRequests {
  heartbeat(request: ShareGroupHeartbeatRequest, caller: Caller): MaybePromise<ShareGroupHeartbeatResponse>;
  describe(groupIds: readonly string[]): DescribedGroup[];
  /** Null topics selects all of the group's topics. */
  describeOffsets(group: DescribeShareGroupOffsetsRequestGroup): MaybePromise<DescribeShareGroupOffsetsResponseGroup>;
  alterOffsets(request: AlterShareGroupOffsetsRequest): MaybePromise<AlterShareGroupOffsetsResponse>;
  deleteOffsets(request: DeleteShareGroupOffsetsRequest): MaybePromise<DeleteShareGroupOffsetsResponse>;
}

export interface EndOffset {
  readonly error: ErrorName;
  readonly offset: number;
}

export interface ShareGroupPorts {
  readonly persister: SharePersister;
  /** Fetches each partition's end offset, or its start offset, from its leader. Never rejects. */
  readonly endOffsets: (
    partitions: readonly TopicPartition[],
    which?: "start" | "end",
  ) => Promise<readonly EndOffset[]>;
  /** Called when the group coordinator closes. */
  close(): void;
}
