/** The commands of RestoreTopics, in the order of a restore. Each may be repeated. */
import * as v from "valibot";
import { KafkaError } from "../../../../protocol/errors.ts";
import { RESTORE_PREFIX } from "../../../broker/config/rows/own-topic.ts";

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const int32 = v.pipe(count, v.maxValue(0x7fff_ffff));

/** `owner` is the value of `odradek.mirror` that keeps the topic read-only. */
const ofTopic = {
  owner: v.pipe(v.string(), v.startsWith(RESTORE_PREFIX), v.regex(/^[\w:]{1,64}$/)),
  topic: v.string(),
};
const ofPartition = { ...ofTopic, partition: int32 };

const positive = v.pipe(int32, v.minValue(1));
const jsonObject = v.optional(v.record(v.string(), v.unknown()));

const schema = v.variant("action", [
  /** Shows that the broker has this API, and that the principal may use it. */
  v.object({ action: v.literal("probe") }),
  /** Stores a version of the backup's registry in the cluster's, under its id. */
  v.object({
    action: v.literal("importSchema"),
    subject: v.string(),
    version: positive,
    id: positive,
    deleted: v.boolean(),
    content: v.object({
      schemaType: v.string(),
      schema: v.string(),
      references: v.array(v.object({ name: v.string(), subject: v.string(), version: int32 })),
      metadata: jsonObject,
      ruleSet: jsonObject,
    }),
  }),
  v.object({
    action: v.literal("create"),
    ...ofTopic,
    partitions: positive,
    replicationFactor: v.pipe(int32, v.minValue(1), v.maxValue(0x7fff)),
    settings: v.record(v.string(), v.string()),
  }),
  /** Raises the leader epochs of all partitions to at least this. */
  v.object({ action: v.literal("raiseEpochs"), ...ofTopic, epoch: int32 }),
  /** Makes an empty log begin at the offset. The value is the committed log end offset. */
  v.object({ action: v.literal("begin"), ...ofPartition, offset: count }),
  /** Appends the batches, which continue a log that ends at `afterOffset`. The value is as for `begin`. */
  v.object({ action: v.literal("append"), ...ofPartition, afterOffset: count, startOffset: count }),
  /** The cluster gives out no producer id below `from` any more. The value is the end of those that it has given out. */
  v.object({ action: v.literal("reserveProducerIds"), from: count }),
  v.object({ action: v.literal("stop"), ...ofTopic }),
  /** Aborts open transactions, and resets producers with ids below `ownIdsEnd`. The value is where the backup's records end. */
  v.object({ action: v.literal("seal"), ...ofPartition, ownIdsEnd: count }),
  v.object({ action: v.literal("release"), ...ofTopic }),
  /** Fails until this broker has seen the release. */
  v.object({ action: v.literal("checkWritable"), ...ofTopic }),
]);

export type RestoreCommand = v.InferOutput<typeof schema>;

/** @throws INVALID_REQUEST */
export function parseCommand(text: string): RestoreCommand {
  try {
    return v.parse(schema, JSON.parse(text));
  } catch (cause) {
    const field = v.isValiError(cause) ? v.getDotPath(cause.issues[0]) : null;
    throw new KafkaError("INVALID_REQUEST", `The restore command has an invalid ${field?.slice(0, 64) ?? "form"}.`);
  }
}
