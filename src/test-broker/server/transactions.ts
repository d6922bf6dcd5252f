/** Waits for the transaction coordinators. */
import { listTransactions } from "../../broker/apis/66-list-transactions.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { call, eventually, NotYet, succeeded } from "./calls.ts";
import type { TestCluster } from "./cluster.ts";

/** The ids of the node's transactions that are in one of the states. @throws KafkaError */
export async function transactionsIn(node: Services, stateFilters: string[]): Promise<string[]> {
  const filters = { stateFilters, producerIdFilters: [], durationFilter: -1, transactionalIdPattern: null };
  const { transactionStates } = succeeded(await call(node, listTransactions, filters));
  return transactionStates.map(({ transactionalId }) => transactionalId);
}

/** kafkajs does not retry the end of a transaction while its coordinator is loading. */
export async function whenTransactionsLoaded(cluster: TestCluster): Promise<void> {
  for (const node of cluster.running)
    await eventually("load the transaction coordinator", () => transactionsIn(node, ["Ongoing"]));
}

/** A commit is acknowledged before its markers are written, and only they make its records visible. @throws NotYet */
export async function checkMarkersWritten(cluster: TestCluster): Promise<void> {
  // While a node is down, a marker for one of its partitions may wait until it is restarted.
  if (cluster.running.length < cluster.nodeIds.length) return;
  for (const node of cluster.running) {
    const [ending] = await transactionsIn(node, ["PrepareCommit", "PrepareAbort"]);
    if (ending !== undefined) throw new NotYet(`the markers of transaction ${ending} are not written`);
  }
}
