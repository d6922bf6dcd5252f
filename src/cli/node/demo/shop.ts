/** The sample data of the demo: the topics of a small web shop. */
import type { NewRecord } from "../../../../protocol/records/builder.ts";

export interface SampleTopic {
  readonly name: string;
  readonly partitions: number;
  readonly recordsPerSecond: number;
  readonly configs?: Readonly<Record<string, string>>;
  /** It starts with the records of this much time. */
  readonly backlogMs?: number;
  /** Its producer commits a transaction at this interval. */
  readonly transactionMs?: number;
  record(sequence: number): Omit<NewRecord, "timestamp">;
}

/** Bounds the disk use of a demo that is left running. */
export const retention = { "retention.ms": "3600000", "segment.ms": "600000" };

const between = (min: number, max: number): number => min + Math.floor(Math.random() * (max - min + 1));
const oneOf = (...choices: string[]): string => choices[between(0, choices.length - 1)] as string;
const json = (value: object): Uint8Array => Buffer.from(JSON.stringify(value));
const customer = (): string => `customer-${between(100, 399)}`;
const product = (): string => oneOf("spool", "thread-red", "thread-blue", "needle", "thimble", "scissors");

export const sampleTopics: readonly SampleTopic[] = [
  {
    name: "orders",
    partitions: 6,
    recordsPerSecond: 12,
    record: (sequence) => ({
      key: Buffer.from(`order-${10_000 + sequence}`),
      value: json({
        customer: customer(),
        status: oneOf("placed", "placed", "paid", "shipped", "cancelled"),
        total: between(500, 20_000) / 100,
        items: Array.from({ length: between(1, 3) }, () => ({ product: product(), quantity: between(1, 5) })),
      }),
      headers: [
        { key: "source", value: Buffer.from(oneOf("web", "ios", "android")) },
        { key: "trace-id", value: Buffer.from(crypto.randomUUID()) },
      ],
    }),
  },
  {
    name: "payments",
    partitions: 1,
    recordsPerSecond: 3,
    transactionMs: 4_000,
    record: (sequence) => ({
      key: Buffer.from(`order-${10_000 + sequence}`),
      // The group "invoicing" cannot parse one record.
      value:
        sequence === 12
          ? Buffer.from('{"amount":49,90}')
          : json({ amount: between(500, 20_000) / 100, currency: "EUR" }),
    }),
  },
  {
    name: "page-views",
    partitions: 3,
    recordsPerSecond: 80,
    record: () => ({ key: null, value: Buffer.from(`GET /products/${product()} 200 ${between(3, 250)}ms`) }),
  },
  {
    name: "customers",
    partitions: 3,
    recordsPerSecond: 2,
    configs: { "cleanup.policy": "compact" },
    record: (sequence) => ({
      key: Buffer.from(customer()),
      value: sequence % 10 === 9 ? null : json({ city: oneOf("Prague", "Vienna", "Berlin"), points: between(0, 900) }),
    }),
  },
  {
    name: "warehouse-sensors",
    partitions: 2,
    recordsPerSecond: 5,
    backlogMs: 1_800_000,
    record: () => ({ key: Buffer.from(`sensor-${between(1, 8)}`), value: crypto.getRandomValues(new Uint8Array(48)) }),
  },
];

/** In the cluster that the demo mirrors. */
export const mirroredTopic: SampleTopic = {
  name: "store-sales",
  partitions: 2,
  recordsPerSecond: 4,
  record: () => ({
    key: Buffer.from(`store-${between(1, 9)}`),
    value: json({ product: product(), quantity: between(1, 5) }),
  }),
};

export interface SampleGroup {
  readonly id: string;
  readonly topic: string;
  readonly protocol: "classic" | "consumer";
  readonly members: number;
  /** Of each member. */
  readonly recordsPerSecond: number;
  /** It stops at the first value that is not JSON. */
  readonly parsesJson?: boolean;
}

export const sampleGroups: readonly SampleGroup[] = [
  { id: "fulfillment", topic: "orders", protocol: "consumer", members: 2, recordsPerSecond: 5000 },
  { id: "crm-sync", topic: "customers", protocol: "classic", members: 1, recordsPerSecond: 5000 },
  // Slower than its topic, so that its lag grows.
  { id: "analytics", topic: "page-views", protocol: "classic", members: 1, recordsPerSecond: 30 },
  // Faster than its topic, which has a backlog.
  { id: "stock-forecast", topic: "warehouse-sensors", protocol: "consumer", members: 1, recordsPerSecond: 15 },
  { id: "invoicing", topic: "payments", protocol: "classic", members: 1, recordsPerSecond: 4, parsesJson: true },
];
