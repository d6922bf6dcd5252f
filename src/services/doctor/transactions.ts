/** Finds hanging transactions, at which the last stable offset of a partition stays for ever. */
import type { MetadataResponse } from "../../../protocol/generated/metadata.ts";
import { findHanging } from "../../client/admin/hanging-transactions.ts";
import type { Client } from "../../client/client.ts";
import { type Finding, problem } from "./finding.ts";

export async function checkTransactions(
  client: Client,
  { topics }: MetadataResponse,
  ageMinMs: number,
): Promise<Finding[]> {
  const online = topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ leaderId }) => leaderId >= 0)
      .map((each) => ({ topic: name ?? "", partition: each.partitionIndex })),
  );
  const hanging = await findHanging(client, online, undefined, ageMinMs);
  if (hanging.length === 0) return [{ status: "ok", code: "transactions", message: "No hanging transaction." }];
  return hanging.map(({ topic, partition, producerId, currentTxnStartOffset: startOffset }) =>
    problem(
      "hanging-transaction",
      `Producer ${producerId} has an open transaction on ${topic}-${partition} that no coordinator lists to this user; read_committed consumers stop at offset ${startOffset}.`,
      `Abort it with \`kafka-transactions.sh abort --topic ${topic} --partition ${partition} --start-offset ${startOffset}\`. transaction.partition.verification.enable=true prevents new ones.`,
    ),
  );
}
