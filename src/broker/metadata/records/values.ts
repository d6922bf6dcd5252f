/** The value of each metadata record type. */

import type { AbortTransactionRecord } from "../../../../protocol/generated/records/metadata/abort-transaction-record.ts";
import type { AccessControlEntryRecord } from "../../../../protocol/generated/records/metadata/access-control-entry-record.ts";
import type { BeginTransactionRecord } from "../../../../protocol/generated/records/metadata/begin-transaction-record.ts";
import type { BrokerRegistrationChangeRecord } from "../../../../protocol/generated/records/metadata/broker-registration-change-record.ts";
import type { ClearElrRecord } from "../../../../protocol/generated/records/metadata/clear-elr-record.ts";
import type { ClientQuotaRecord } from "../../../../protocol/generated/records/metadata/client-quota-record.ts";
import type { ConfigRecord } from "../../../../protocol/generated/records/metadata/config-record.ts";
import type { DelegationTokenRecord } from "../../../../protocol/generated/records/metadata/delegation-token-record.ts";
import type { EndTransactionRecord } from "../../../../protocol/generated/records/metadata/end-transaction-record.ts";
import type { FeatureLevelRecord } from "../../../../protocol/generated/records/metadata/feature-level-record.ts";
import type { FenceBrokerRecord } from "../../../../protocol/generated/records/metadata/fence-broker-record.ts";
import type { NoOpRecord } from "../../../../protocol/generated/records/metadata/no-op-record.ts";
import type { PartitionChangeRecord } from "../../../../protocol/generated/records/metadata/partition-change-record.ts";
import type { PartitionRecord } from "../../../../protocol/generated/records/metadata/partition-record.ts";
import type { ProducerIdsRecord } from "../../../../protocol/generated/records/metadata/producer-ids-record.ts";
import type { RegisterBrokerRecord } from "../../../../protocol/generated/records/metadata/register-broker-record.ts";
import type { RegisterControllerRecord } from "../../../../protocol/generated/records/metadata/register-controller-record.ts";
import type { RemoveAccessControlEntryRecord } from "../../../../protocol/generated/records/metadata/remove-access-control-entry-record.ts";
import type { RemoveDelegationTokenRecord } from "../../../../protocol/generated/records/metadata/remove-delegation-token-record.ts";
import type { RemoveTopicRecord } from "../../../../protocol/generated/records/metadata/remove-topic-record.ts";
import type { RemoveUserScramCredentialRecord } from "../../../../protocol/generated/records/metadata/remove-user-scram-credential-record.ts";
import type { TopicRecord } from "../../../../protocol/generated/records/metadata/topic-record.ts";
import type { UnfenceBrokerRecord } from "../../../../protocol/generated/records/metadata/unfence-broker-record.ts";
import type { UnregisterBrokerRecord } from "../../../../protocol/generated/records/metadata/unregister-broker-record.ts";
import type { UnregisterControllerRecord } from "../../../../protocol/generated/records/metadata/unregister-controller-record.ts";
import type { UserScramCredentialRecord } from "../../../../protocol/generated/records/metadata/user-scram-credential-record.ts";
import type { ZkMigrationStateRecord } from "../../../../protocol/generated/records/metadata/zk-migration-state-record.ts";

export interface RecordValues {
  RegisterBrokerRecord: RegisterBrokerRecord;
  UnregisterBrokerRecord: UnregisterBrokerRecord;
  TopicRecord: TopicRecord;
  PartitionRecord: PartitionRecord;
  ConfigRecord: ConfigRecord;
  PartitionChangeRecord: PartitionChangeRecord;
  FenceBrokerRecord: FenceBrokerRecord;
  UnfenceBrokerRecord: UnfenceBrokerRecord;
  RemoveTopicRecord: RemoveTopicRecord;
  DelegationTokenRecord: DelegationTokenRecord;
  UserScramCredentialRecord: UserScramCredentialRecord;
  FeatureLevelRecord: FeatureLevelRecord;
  ClientQuotaRecord: ClientQuotaRecord;
  ProducerIdsRecord: ProducerIdsRecord;
  BrokerRegistrationChangeRecord: BrokerRegistrationChangeRecord;
  AccessControlEntryRecord: AccessControlEntryRecord;
  RemoveAccessControlEntryRecord: RemoveAccessControlEntryRecord;
  NoOpRecord: NoOpRecord;
  ZkMigrationStateRecord: ZkMigrationStateRecord;
  RemoveUserScramCredentialRecord: RemoveUserScramCredentialRecord;
  BeginTransactionRecord: BeginTransactionRecord;
  EndTransactionRecord: EndTransactionRecord;
  AbortTransactionRecord: AbortTransactionRecord;
  RemoveDelegationTokenRecord: RemoveDelegationTokenRecord;
  RegisterControllerRecord: RegisterControllerRecord;
  ClearElrRecord: ClearElrRecord;
  UnregisterControllerRecord: UnregisterControllerRecord;
}
