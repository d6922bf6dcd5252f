/** The plan of an import, for the operator. */
import { printable } from "../../../../base/printable.ts";
import type { RecordType } from "../../../broker/metadata/records/record.ts";
import { formatAddress } from "../../../client/errors.ts";
import { HIDDEN, hideInline, isSecretName } from "../../../common/config/redaction.ts";
import { formatProperties } from "../../../common/files/properties.ts";
import { brokerSettingType } from "../../../services/zookeeper/kafka/entities.ts";
import type { ImportPlan } from "./plan.ts";

const counted: readonly (readonly [label: string, type: RecordType])[] = [
  ["Topics", "TopicRecord"],
  ["Partitions", "PartitionRecord"],
  ["Dynamic settings", "ConfigRecord"],
  ["ACLs", "AccessControlEntryRecord"],
  ["SCRAM credentials", "UserScramCredentialRecord"],
  ["Quotas", "ClientQuotaRecord"],
];

export function controllersText({ snapshot }: ImportPlan): string {
  return snapshot.voters.map(({ id, endpoints }) => `${id}@${endpoints.map(formatAddress)}`).join(",");
}

export function planLines(plan: ImportPlan, settingsTitle: string): string[] {
  const { clusterId, brokerId, paths, logs, snapshot, settings, notes, accessChanges } = plan;
  const row = (label: string, value: string | number): string => `  ${label.padEnd(19)}${value}`;
  const shown = [...settings].map(([name, value]) => {
    const isSecret = brokerSettingType(name) === "password" || isSecretName(name);
    return [name, isSecret ? HIDDEN : hideInline(value)] as const;
  });
  return [
    `Import of broker ${brokerId} of cluster ${clusterId}`,
    ...counted.map(([label, type]) => row(label, snapshot.records.filter((each) => each.type === type).length)),
    row("Logs here", `${logs.length}, in ${paths.join(", ")}`),
    row("Controllers", controllersText(plan)),
    row("Fingerprint", snapshot.fingerprint),
    "",
    `${settingsTitle}:`,
    ...formatProperties(shown)
      .trimEnd()
      .split("\n")
      .map((line) => `  ${line}`),
    "",
    ...section("Not carried over, or changed:", notes),
    ...section(
      "Access that changes:",
      accessChanges.filter(({ isGain }) => !isGain).map(({ text }) => text),
    ),
    ...section(
      "New access, for which --execute needs --accept-new-access:",
      accessChanges.filter(({ isGain }) => isGain).map(({ text }) => text),
    ),
  ];
}

function section(title: string, items: readonly string[]): string[] {
  return items.length === 0 ? [] : [title, ...items.map((item) => `  - ${printable(item)}`), ""];
}
