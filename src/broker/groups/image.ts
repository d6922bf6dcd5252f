/** Applies a new metadata image to the group coordinator: leadership changes and deleted topics. */

import { followTopic, type TopicChanges } from "../coordinator/topic-roles.ts";
import type { MetadataImage } from "../metadata/image.ts";
import type { GroupCoordinator } from "./group-coordinator.ts";
import { offsetsTopic } from "./group-coordinator-service.ts";

/** Call after the local replicas have become leaders or followers, and before requests see the image. */
export function followImage(
  groups: GroupCoordinator,
  nodeId: number,
  changes: TopicChanges & { readonly after: MetadataImage },
): void {
  groups.onImage(changes.after);
  followTopic(offsetsTopic, groups, nodeId, changes);
  if (changes.deletedTopics.length > 0) groups.onTopicsDeleted(changes.deletedTopics);
}
