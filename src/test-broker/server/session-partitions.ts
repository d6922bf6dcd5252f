/** Follows the clients' fetch sessions. A fetch in a session names only the partitions that have changed. */
import type { FetchRequest } from "../../../protocol/generated/fetch.ts";
import type { RequestContext } from "../../broker/apis/handler/api.ts";
import type { MetadataImage } from "../../broker/metadata/image.ts";
import { type RequestTarget, topicPartitionsIn } from "./request-shape.ts";

const keyOf = ({ topic, partition }: RequestTarget): string => `${topic}-${partition}`;

export class SessionPartitions {
  private readonly byConnection = new Map<string, Map<string, RequestTarget>>();

  /** Returns all partitions that the request fetches. */
  update(request: FetchRequest, context: RequestContext, image: MetadataImage): RequestTarget[] {
    const { connectionId } = context;
    const isNew = !this.byConnection.has(connectionId);
    const partitions = this.byConnection.getOrInsert(connectionId, new Map());
    if (isNew) context.onClose(() => this.byConnection.delete(connectionId));
    if (request.sessionEpoch <= 0) partitions.clear();
    for (const each of topicPartitionsIn({ topics: request.topics }, image)) partitions.set(keyOf(each), each);
    for (const each of topicPartitionsIn({ topics: request.forgottenTopicsData }, image))
      partitions.delete(keyOf(each));
    return [...partitions.values()];
  }
}
