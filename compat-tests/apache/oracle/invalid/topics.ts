/** Topics, partitions and their records. */

import { batch, createTopic, produce, topicId } from "../cases/steps.ts";
import type { Ask } from "../raw/case.ts";
import { expiredTimeout, type Names, quiet, type Subject, timeoutMs } from "./subject.ts";

const described = ({ name }: Names): Ask[] => [{ api: "DescribeTopicPartitions", request: { topics: [{ name }] } }];
const created = ({ name }: Names) => createTopic(name);
const offsets = (name: string, timestamp: number): Ask => ({
  api: "ListOffsets",
  request: { replicaId: -1, topics: [{ name, partitions: [{ partitionIndex: 0, timestamp }] }] },
});

const topicNames = [".", "..", "__cluster_metadata", "a".repeat(249), "a".repeat(250)];

export const topicSubjects: readonly Subject[] = [
  {
    api: "CreateTopics",
    valid: ({ name }) => ({
      topics: [
        { name, numPartitions: 1, replicationFactor: 1, configs: [{ name: "cleanup.policy", value: "compact" }] },
      ],
      timeoutMs,
    }),
    more: { "topics[].name": topicNames, "topics[].configs[].value": ["compact,compact", "compact,", ","] },
    except: expiredTimeout,
    after: described,
  },
  {
    api: "CreateTopics",
    about: "with assignments",
    valid: ({ name }) => ({
      topics: [
        { name, numPartitions: -1, replicationFactor: -1, assignments: [{ partitionIndex: 0, brokerIds: [1] }] },
      ],
      timeoutMs,
    }),
    only: /assignments|numPartitions|replicationFactor/,
    after: described,
  },
  {
    api: "Metadata",
    about: "which creates topics",
    valid: ({ name }) => ({ topics: [{ name }], allowAutoTopicCreation: true }),
    error: 3,
    version: 10,
    // Lists the topics of other subjects.
    except: /^topics = null/,
    // At this version Odradek responds after the creation, so that kafkajs can use a new topic.
    otherwise: {
      valid: 0,
      "topics = duplicate": 0,
      "topics[].topicId = zero": 0,
      "topics[].name = wrong case": 0,
      "includeClusterAuthorizedOperations = inverted": 0,
      "includeTopicAuthorizedOperations = inverted": 0,
    },
  },
  {
    api: "CreatePartitions",
    before: created,
    valid: ({ name }) => ({ topics: [{ name, count: 2, assignments: [{ brokerIds: [1] }] }], timeoutMs }),
    except: expiredTimeout,
    after: described,
  },
  {
    api: "DeleteTopics",
    before: created,
    valid: ({ name }) => ({ topics: [{ name }], timeoutMs }),
    except: expiredTimeout,
    after: described,
  },
  {
    api: "DeleteTopics",
    about: "by id",
    before: created,
    valid: ({ name }, own) => ({ topics: [{ name: null, topicId: topicId(own, name) }], timeoutMs }),
    only: /^topics(\[\]\.topicId)?$/,
    after: described,
  },
  {
    api: "DeleteTopics",
    version: 5,
    before: created,
    valid: ({ name }) => ({ topicNames: [name], timeoutMs }),
    only: /^topicNames/,
    after: described,
  },
  {
    api: "AlterPartitionReassignments",
    once: createTopic,
    valid: ({ shared }) => ({
      topics: [{ name: shared, partitions: [{ partitionIndex: 0, replicas: [1] }] }],
      timeoutMs,
    }),
    except: expiredTimeout,
    after: (names) => described({ ...names, name: names.shared }),
  },
  {
    api: "ElectLeaders",
    once: createTopic,
    valid: ({ shared }) => ({ topicPartitions: [{ topic: shared, partitions: [0] }], timeoutMs }),
    error: 84,
    // Null lists the topics of other subjects.
    except: /^timeoutMs = (-\d|0)$|^topicPartitions = null/,
  },
  {
    api: "AlterReplicaLogDirs",
    once: createTopic,
    valid: ({ shared }, own) => ({
      dirs: [{ path: own.get("data directory"), topics: [{ name: shared, partitions: [0] }] }],
    }),
  },
  ...[12, 13].map(
    (version): Subject => ({
      api: "Produce",
      version,
      once: createTopic,
      valid: ({ shared }, own) => ({
        acks: 1,
        timeoutMs,
        topicData: [
          { name: shared, topicId: topicId(own, shared), partitionData: [{ index: 0, records: batch(["value"]) }] },
        ],
      }),
      ...(version === 12 && { only: /\.name$/ }),
      ...(version === 13 && { breaksApache: { "topicData[].partitionData[].records = null": -1 } }),
      // Has no response.
      except: /^acks = 0/,
      after: ({ shared }) => [offsets(shared, -1)],
    }),
  ),
  {
    api: "DeleteRecords",
    once: createTopic,
    before: ({ shared }) =>
      quiet(
        produce(shared, batch(["value"]), {
          save: ({ responses }, own) => own.set("end", responses[0].partitionResponses[0].baseOffset + 1),
        }),
      ),
    valid: ({ shared }, own) => ({
      topics: [{ name: shared, partitions: [{ partitionIndex: 0, offset: own.get("end") }] }],
      timeoutMs,
    }),
    after: ({ shared }) => [offsets(shared, -2)],
  },
];
