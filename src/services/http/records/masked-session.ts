/**
 * The one place where masking meets the gateway: a session that may fetch one topic, and whose client gets only masked
 * batches. Pages, tails and searches run on it unchanged. Loaded on demand.
 */
import { KafkaError } from "../../../../protocol/errors.ts";
import type { FetchRequest, FetchResponse } from "../../../../protocol/generated/fetch.ts";
import type { Authorizer } from "../../../broker/security/acl/authorizer.ts";
import type { RequestWork } from "../../../common/http/work.ts";
import { maskBatches } from "../../masking/mask-batches.ts";
import { TopicMask } from "../../masking/topic-mask.ts";
import { hasView, rulesOf } from "../../masking/views.ts";
import { nodeSchemaSource } from "../../registry/validation/node-schemas.ts";
import { schemaValues } from "../../search/decode/schemas.ts";
import type { Session } from "../kafka/session.ts";

/** By the rules and schemas of this moment. */
function currentMask({ services }: Session, topic: string): TopicMask {
  // All schemas, whatever their subject: a record's fields cannot be found without its own.
  const source = nodeSchemaSource(services.schemas, () => true, { topic, mustBeCurrent: true });
  return new TopicMask(
    rulesOf(services),
    topic,
    schemaValues(async () => source),
  );
}

export function maskedSession(session: Session, { slices }: RequestWork, topic: string): Session {
  const pause = (): Promise<void> | null => (slices.hasTime() ? null : slices.turn());
  // The rules and schemas are looked up for each fetch, so that a change also applies to a running tail.
  const afterFetch = async (request: FetchRequest, response: FetchResponse): Promise<void> => {
    const [asked, other] = request.topics;
    // A reader gets here through "Check access".
    const isAllowed = hasView(session, topic) || session.may("READ", "TOPIC", topic);
    if (!isAllowed || other !== undefined || asked?.topic !== topic) throw new KafkaError("TOPIC_AUTHORIZATION_FAILED");
    const masking = { mask: currentMask(session, topic), pause, maskedBytes: 0 };
    const offsets = new Map(asked.partitions.map(({ partition, fetchOffset }) => [partition, fetchOffset]));
    for (const data of response.responses.flatMap(({ partitions }) => partitions)) {
      if (data.records?.length)
        data.records = await maskBatches(data.records, offsets.get(data.partitionIndex) ?? 0, masking);
    }
  };
  return session.masked(withRead(session, topic), afterFetch);
}

/** The node's authorizer, except that the view stands in for Read on its topic. */
function withRead(session: Session, topic: string): Authorizer {
  const authorizer = session.services.authorizer as Authorizer;
  const allows: Authorizer["allows"] = (requester, operation, type, name, quiet) =>
    (operation === "READ" && type === "TOPIC" && name === topic && hasView(session, topic)) ||
    authorizer.allows(requester, operation, type, name, quiet);
  return new Proxy(authorizer, {
    get: (target, method: keyof Authorizer) => (method === "allows" ? allows : target[method].bind(target)),
  });
}
