/** The transaction coordinator of the node: its settings and its dependencies. */
import type { Ports } from "../../base/ports.ts";
import type { Services } from "../broker/apis/handler/services.ts";
import type { LiveConfig } from "../broker/config/live.ts";
import type { PartitionWriter } from "../broker/coordinator/partition-writer.ts";
import { followTopic, type TopicChanges } from "../broker/coordinator/topic-roles.ts";
import { MarkerRoutes } from "../broker/internode/marker-routes.ts";
import { interBrokerLogin } from "../broker/internode/peer-sasl.ts";
import { TRANSACTION_VERSION } from "../broker/metadata/features.ts";
import type { MetadataImage } from "../broker/metadata/image.ts";
import { TRANSACTION_STATE } from "../broker/metadata/topic-names.ts";
import type { TransactionSettings } from "../broker/txn/settings.ts";
import type { TransactionCoordinator } from "../broker/txn/transaction-coordinator.ts";
import { TransactionCoordinatorService } from "../broker/txn/transaction-coordinator-service.ts";

type TransactionChanges = TopicChanges & { readonly after: MetadataImage };

export interface Transactions {
  readonly coordinator: TransactionCoordinator;
  changed(changes: TransactionChanges): void;
  close(): void;
}

export interface TransactionParts {
  readonly ports: Ports;
  readonly config: LiveConfig;
  readonly writer: PartitionWriter;
  readonly services: Pick<Services, "image" | "producerIds">;
}

export function createTransactions({ ports, config, writer, services }: TransactionParts): Transactions {
  const { clock, logger } = ports;
  const image = (): MetadataImage => services.image();
  const { nodeId, interBrokerListenerName: listener } = config.static;
  const timeoutMs = (): number => config.get("request.timeout.ms");
  const login = interBrokerLogin(config, ports);
  const routes = new MarkerRoutes({ ports, nodeId, listener, login, timeoutMs, image });
  const coordinator = new TransactionCoordinatorService({
    settings: transactionSettings(config, image),
    writer,
    clock,
    logger,
    released: (bytes) => ports.work.released?.(bytes),
    leaderOf: routes.leaderOf,
    send: routes.send,
    takeProducerId: () => services.producerIds.take(),
  });
  const close = (): void => {
    coordinator.close();
    routes.close();
  };
  const changed = (changes: TransactionChanges): void => {
    followTopic(TRANSACTION_STATE, coordinator, nodeId, changes);
    routes.imageChanged(changes.after);
  };
  return { coordinator, changed, close };
}

function transactionSettings(config: LiveConfig, image: () => MetadataImage): TransactionSettings {
  return {
    get timeoutMaxMs() {
      return config.get("transaction.max.timeout.ms");
    },
    get idExpirationMs() {
      return config.get("transactional.id.expiration.ms");
    },
    get timeoutCheckIntervalMs() {
      return config.get("transaction.abort.timed.out.transaction.cleanup.interval.ms");
    },
    get expiryCheckIntervalMs() {
      return config.get("transaction.remove.expired.transaction.cleanup.interval.ms");
    },
    get loadBytes() {
      return config.get("transaction.state.log.load.buffer.size");
    },
    get topicPartitions() {
      return config.get("transaction.state.log.num.partitions");
    },
    get writeTimeoutMs() {
      return config.get("request.timeout.ms");
    },
    get transactionVersion() {
      return image().features.finalized.get(TRANSACTION_VERSION) ?? 0;
    },
  };
}
