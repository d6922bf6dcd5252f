/** The topics that the interfaces read. kcat or `odradek produce` fills them, from a file of lines. */
import { writeFileSync } from "node:fs";

export interface Shape {
  readonly name: string;
  readonly title: string;
  readonly valueBytes: number;
  /** The count of records is divided by it. */
  readonly divisor: number;
  readonly partitions: number;
  readonly hasKeys: boolean;
  readonly codec: "none" | "lz4";
  readonly hasSchema: boolean;
}

const plain = { valueBytes: 100, divisor: 1, partitions: 1, hasKeys: false, codec: "none", hasSchema: false } as const;

export const shapes: readonly Shape[] = [
  { ...plain, name: "small", title: "100 B" },
  { ...plain, name: "keyed", title: "Keys, 6 partitions", partitions: 6, hasKeys: true },
  { ...plain, name: "lz4", title: "lz4", codec: "lz4" },
  { ...plain, name: "large", title: "10 KB", valueBytes: 10_000, divisor: 50 },
  { ...plain, name: "avro", title: "Avro", hasSchema: true },
];

export const ORDER_SCHEMA = JSON.stringify({
  type: "record",
  name: "Order",
  fields: [
    { name: "id", type: "long" },
    { name: "customer", type: "string" },
    { name: "note", type: "string" },
  ],
});

const NOTE = "leave the parcel with the neighbour at number ";
const CUSTOMERS = 100_003;

/** Each value is an order in JSON. Its key is its customer, before a tab. */
export function writeLines(path: string, { valueBytes, hasKeys }: Shape, count: number): void {
  const lines = Array.from({ length: count }, (_, n) => {
    const customer = `customer-${(n * 7_919) % CUSTOMERS}`;
    const value = `${`{"id":${n},"customer":"${customer}","note":"`.padEnd(valueBytes - 2, NOTE + n)}"}\n`;
    return hasKeys ? `${customer}\t${value}` : value;
  });
  writeFileSync(path, lines.join(""));
}
