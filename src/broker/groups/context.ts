/** The context of one operation on a group shard. */
import type { Logger } from "../../../base/ports.ts";
import type { Draft } from "../coordinator/draft.ts";
import type { GroupActivity } from "./activity.ts";
import type { GroupEvent } from "./event.ts";
import type { AbandonedTopics } from "./offsets/expiry.ts";
import type { OffsetLookup } from "./offsets/overdue.ts";
import type { GroupSettings } from "./settings.ts";
import type { GroupTopics } from "./topics.ts";

export interface OperationContext {
  readonly nowMs: number;
  /** The time by which offsets expire. Only a timer expires them, so it is 0 in other operations. */
  readonly expiryMs: number;
  readonly settings: GroupSettings;
  readonly log: Logger;
  readonly topics: GroupTopics;
  readonly lookUpOffsets: OffsetLookup;
  readonly draft: Draft<GroupEvent>;
  readonly activity: GroupActivity;
  /** Streams groups that are in their initial rebalance delay. */
  readonly delayedGroups: Set<string>;
  readonly abandonedTopics: AbandonedTopics;
}
