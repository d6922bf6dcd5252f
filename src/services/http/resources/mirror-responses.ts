/** The JSON schemas of the responses in mirror-types.ts. */
import type * as Mirror from "../../mirror/types.ts";
import type { MirrorRoutes } from "../mirror-types.ts";
import { flag, integer, list, nullable, object, oneOf, type SchemaOf, text } from "./schema-of.ts";

const known = nullable(integer);
const reason = oneOf<Mirror.PauseReason>(
  "operator",
  "diverged",
  "recreated",
  "deleted",
  "expired",
  "unsupported",
  "removed",
  "schemas",
);

const pause = object<Mirror.Pause>({
  reason,
  message: text,
  partitions: list(
    object<Mirror.PausedPartition>({
      partition: integer,
      reason,
      message: text,
      losesFrom: integer,
      losesTo: integer,
      recopies: flag,
    }),
  ),
});

const topic = object<Mirror.TopicDescription>(
  {
    topic: text,
    state: oneOf("copying", "paused", "failed", "promoting", "promoted"),
    lagRecords: known,
    lagSeconds: known,
    missedRecords: integer,
    pause: nullable(pause),
    error: nullable(text),
    partitions: list(
      object<Mirror.PartitionDescription>({
        partition: integer,
        endOffset: known,
        sourceEndOffset: known,
        missedRecords: integer,
      }),
    ),
    missingSchemaIds: list(integer),
  },
  ["missingSchemaIds"],
);

const differences = list(
  object<Mirror.StateDifference>({
    kind: text,
    name: text,
    state: oneOf("missing", "extra", "different", "unknown"),
    follows: flag,
  }),
);

const mirror = object<Mirror.MirrorDescription>(
  {
    name: text,
    state: oneOf("running", "paused", "promoted"),
    sourceClusterId: text,
    bootstrapServers: text,
    settings: object<Mirror.MirrorSettings>(
      {
        topics: text,
        groups: text,
        acls: flag,
        users: flag,
        quotas: flag,
        policies: flag,
        onGap: oneOf("continue", "pause"),
        deleteDelayMs: integer,
        otherRegistry: flag,
        throttle: integer,
        replicationFactor: integer,
      },
      ["policies", "deleteDelayMs", "otherRegistry"],
    ),
    errors: list(text),
    warnings: list(text),
    topics: list(topic),
    recoveryPoint: object<Mirror.RecoveryPointStatus>({ timeMs: known, ageSeconds: known, problem: nullable(text) }),
    lostHistory: text,
    certificateEndMs: integer,
    lowerFeatures: { json: { type: "object", additionalProperties: integer.json } },
    switch: object<Mirror.SwitchDescription>({
      stage: oneOf("checking", "demoting", "promoting", "reversing"),
      isRunning: flag,
    }),
    differences,
  },
  ["recoveryPoint", "lostHistory", "certificateEndMs", "lowerFeatures", "switch", "differences"],
);

const promotion = object<Mirror.Promotion>(
  {
    name: text,
    warnings: list(text),
    topics: list(
      object<Mirror.PromotedTopic>({
        topic: text,
        missingRecords: known,
        sourceSeenMs: known,
        abortedTransactions: integer,
        partitions: list(
          object<Mirror.PromotedPartition>({ partition: integer, endOffset: integer, sourceEndOffset: known }),
        ),
      }),
    ),
    differences,
    recovery: object<Mirror.Recovery>({
      timeMs: integer,
      undone: list(object<Mirror.UndoneRange>({ topic: text, partition: integer, from: integer, to: integer })),
      groups: list(text),
      unstartedGroups: list(text),
      problems: list(text),
    }),
  },
  ["differences", "recovery"],
);

export const mirrorResponses: { readonly [Key in keyof MirrorRoutes]: SchemaOf<MirrorRoutes[Key]["response"]> } = {
  "GET /api/v1/mirrors": object({ mirrors: list(mirror) }),
  "POST /api/v1/mirrors": mirror,
  "GET /api/v1/mirrors/:mirror": mirror,
  "PATCH /api/v1/mirrors/:mirror": mirror,
  "DELETE /api/v1/mirrors/:mirror": promotion,
  "POST /api/v1/mirrors/:mirror/pause": mirror,
  "POST /api/v1/mirrors/:mirror/resume": mirror,
  "POST /api/v1/mirrors/:mirror/promote": promotion,
  "POST /api/v1/mirrors/:mirror/switch": promotion,
  "POST /api/v1/mirrors/:mirror/cancel": mirror,
  "POST /api/v1/mirrors/:mirror/failover": promotion,
};
