/** Requests for streams groups on their way to the shard that has the group. */
import type { DescribedGroup } from "../../../protocol/generated/streams-group-describe.ts";
import type { StreamsGroupHeartbeatRequest } from "../../../protocol/generated/streams-group-heartbeat.ts";
import type { Caller, MaybePromise } from "../group-coordinator.ts";
import { type GroupShards, messageOf } from "../shards.ts";
import { describeStreamsError, describeStreamsGroup } from "./describe.ts";
import { streamsHeartbeat } from "./heartbeat.ts";
import { type HeartbeatAnswer, heartbeatRefusal } from "./replies.ts";
import { requireStreamsGroup } from "./require.ts";
import { validateHeartbeat } from "./validate.ts";

export class StreamsGroupRequests {
  private readonly shards: GroupShards;

  constructor(shards: GroupShards) {
    this.shards = shards;
  }

  /** Also tells which internal topics the application still lacks: whoever asked may create them. */
  heartbeat(request: StreamsGroupHeartbeatRequest, caller: Caller): MaybePromise<HeartbeatAnswer> {
    const refusal = (...why: Parameters<typeof heartbeatRefusal>): HeartbeatAnswer => ({
      response: heartbeatRefusal(...why),
      missingTopics: [],
    });
    if (this.shards.isClosed) return refusal("COORDINATOR_NOT_AVAILABLE", null);
    return this.shards.answer(() => {
      validateHeartbeat(request);
      return this.shards.write(request.groupId, (turn, state) => streamsHeartbeat(turn, state, request, caller));
    }, refusal);
  }

  describe(groupIds: readonly string[], includeTopologyDescription = false): DescribedGroup[] {
    if (this.shards.isClosed) return groupIds.map((id) => describeStreamsError(id, "COORDINATOR_NOT_AVAILABLE", null));
    return groupIds.map((groupId) => {
      if (groupId === "") return describeStreamsError(groupId, "INVALID_GROUP_ID", null);
      try {
        return this.shards.read(groupId, (state) =>
          describeStreamsGroup(requireStreamsGroup(state, groupId), includeTopologyDescription),
        );
      } catch (error) {
        const name = this.shards.refusalFor(error);
        return describeStreamsError(groupId, name, name === "GROUP_ID_NOT_FOUND" ? messageOf(error) : null);
      }
    });
  }
}
