/** Generates requests with very long arrays for any API, by feeding made-up values to its own decoder. */
import { CHOSEN } from "../../../../base/testing/crowded-maps.ts";
import { Reader } from "../../../../protocol/bytes/reader.ts";
import type { AnyApi } from "../handler/api.ts";

export const chosenName = (n: number): string => `${CHOSEN}${String(n).padStart(6, "0")}`;

class MadeUp extends Reader {
  /** The number of arrays read so far. */
  arrays = 0;
  #names = 0;
  readonly #longArray: number;
  readonly #length: number;

  constructor(longArray: number, length: number) {
    super();
    this.#longArray = longArray;
    this.#length = length;
  }

  override string = (): string => chosenName(this.#names++);
  override nullableString = this.string;
  override compactString = this.string;
  override compactNullableString = this.string;
  /** A UUID has 22 characters, and the last four bits of the final one are zero. */
  override uuid = (): string => `${this.string()}xxxxxxxxxxxA`;
  override arrayLength = (): number => (this.arrays++ === this.#longArray ? this.#length : 1);
  override nullableArrayLength = this.arrayLength;
  override compactArrayLength = this.arrayLength;
  override compactNullableArrayLength = this.arrayLength;
  override bool = (): boolean => false;
  override int8 = zero;
  override int16 = zero;
  override uint16 = zero;
  override int32 = zero;
  override int64 = zero;
  override roundedInt64 = zero;
  override float64 = zero;
  /** No tagged fields. */
  override unsignedVarint = zero;
  override skipTags = (): void => {};
  override bytes = fourBytes;
  override nullableBytes = fourBytes;
  override compactBytes = fourBytes;
  override compactNullableBytes = fourBytes;
}

const zero = (): number => 0;
const fourBytes = (): Uint8Array => new Uint8Array(4);

/** For each of the first arrays in the API's request, a request in which that array is long. */
export function* requestsWithMany({ message }: AnyApi, version: number, length: number): Generator<object> {
  for (let longArray = 0; longArray < ARRAYS_MAX; longArray++) {
    const from = new MadeUp(longArray, length);
    const request = message.readRequest(from, version) as object;
    if (longArray >= from.arrays) return;
    yield { ...sensible(request), ...own[message.name] };
  }
}
const ARRAYS_MAX = 8;

/** Hand-built requests for handlers whose first checks reject the generated ones. */
const values: Readonly<Record<string, unknown>> = {
  acknowledgementBatches: [],
  acks: 1,
  brokerId: -1,
  count: 2,
  generationId: -1,
  groupInstanceId: null,
  instanceId: null,
  iterations: 4096,
  mechanism: 1,
  memberEpoch: 0,
  numPartitions: 1,
  operation: 3,
  patternTypeFilter: 3,
  permissionType: 3,
  protocolType: "consumer",
  replicaId: -1,
  replicationFactor: 1,
  resourcePatternType: 3,
  resourceType: 2,
  resourceTypeFilter: 2,
  responsePartitionLimit: 2000,
  serverAssignor: null,
  sessionTimeoutMs: 10_000,
  sourceTopicRegex: [],
  subscribedTopicRegex: null,
  taskEndOffsets: null,
  taskOffsets: null,
  timeoutMs: 100,
};

/** Requests of group members, with a separate group for each kind. */
const own: Readonly<Record<string, object>> = {
  AlterShareGroupOffsets: { groupId: "offsets" },
  ConsumerGroupHeartbeat: { groupId: "consumers", topicPartitions: [] },
  DeleteShareGroupOffsets: { groupId: "offsets" },
  JoinGroup: { groupId: "classic", memberId: "" },
  ShareAcknowledge: { shareSessionEpoch: -1 },
  StreamsGroupHeartbeat: { groupId: "streams", activeTasks: [], standbyTasks: [], warmupTasks: [] },
};

function sensible(part: object): object {
  for (const [field, value] of Object.entries(part)) {
    if (field in values) (part as Record<string, unknown>)[field] = values[field];
    else if (typeof value === "object" && value !== null && !ArrayBuffer.isView(value)) sensible(value);
  }
  return part;
}
