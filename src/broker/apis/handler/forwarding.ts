/**
 * What the APIs with a `forward` member share. Such an API keeps its ACL rules in one function that filters the request,
 * passes it to `next` and filters the response. For `handle`, `next` is this node; for `forward`, another broker.
 */
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { MetadataImage } from "../../metadata/image.ts";

export type MaybePromise<Value> = Value | Promise<Value>;

/** Serves a request, or part of one, that the caller is authorized for. */
export type Next<Request, Response> = (allowed: Request) => MaybePromise<Response>;

/** Synchronous if the value is. */
export function andThen<Value, Result>(
  value: MaybePromise<Value>,
  map: (value: Value) => MaybePromise<Result>,
): MaybePromise<Result> {
  return value instanceof Promise ? value.then(map) : map(value);
}

/**
 * ACLs are checked by name, but the version that the other broker negotiates may carry only the id.
 * @throws UNKNOWN_TOPIC_ID unless the id is absent or belongs to that name
 */
export function checkTopicId(image: MetadataImage, name: string, topicId: string): void {
  if (topicId !== ZERO_UUID && image.topicsById.get(topicId)?.name !== name) throw new KafkaError("UNKNOWN_TOPIC_ID");
}
