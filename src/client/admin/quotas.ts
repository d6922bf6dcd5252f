/** Reads all client quotas of a cluster. */
import {
  DescribeClientQuotas,
  type DescribeClientQuotasResponse,
} from "../../../protocol/generated/describe-client-quotas.ts";
import type { Client } from "../client.ts";
import { check, nullIfUnsupported } from "../errors.ts";
import { askAny } from "./cluster.ts";

export type ClientQuota = NonNullable<DescribeClientQuotasResponse["entries"]>[number];

/** Empty before Kafka 2.6, which has no API for them. */
export async function readQuotas(client: Client): Promise<ClientQuota[]> {
  const response = await askAny(client, DescribeClientQuotas, { components: [], strict: false }).catch(
    nullIfUnsupported,
  );
  if (response !== null) check(response);
  return response?.entries ?? [];
}
