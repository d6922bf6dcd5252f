/** What a member is told of its group besides errors: the codes are those of StreamsGroupHeartbeat's statuses. */
import type { Status } from "../../../protocol/generated/streams-group-heartbeat.ts";

export const statusCodes = {
  staleTopology: 0,
  missingSourceTopics: 1,
  incorrectlyPartitionedTopics: 2,
  missingInternalTopics: 3,
  shutdownApplication: 4,
  assignmentDelayed: 5,
  missingClientTags: 6,
} as const;

export const status = (kind: keyof typeof statusCodes, statusDetail: string): Status => ({
  statusCode: statusCodes[kind],
  statusDetail: fitting(statusDetail),
});

/** No string of an answer can have more. */
const BYTES_MAX = 0x7fff;
/** They fit, whatever they are. */
const CHARACTERS_KEPT = 10_000;

/** What is told to a member may name all its topics, or what it has called itself. */
export const fitting = (text: string): string =>
  Buffer.byteLength(text) <= BYTES_MAX ? text : `${text.slice(0, CHARACTERS_KEPT)}... (cut)`;

/** The application's topics do not fit together: it waits until somebody has mended that. */
export class IncorrectlyPartitioned extends Error {}
