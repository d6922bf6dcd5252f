/** Dynamic configs, as in Kafka's ConfigurationsDelta. Unknown names are kept, because a newer node may use them. */

import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import type { ConfigRecord } from "../../../../protocol/generated/records/metadata/config-record.ts";
import { MIN_INSYNC } from "../candidates.ts";
import type { Draft } from "../draft.ts";
import { configKey } from "../image.ts";
import { clearOutdatedFormerIsrs } from "./topics.ts";

/** A null value deletes the config. A resource without configs is removed from the image. */
export function applyConfig(draft: Draft, value: ConfigRecord): void {
  const key = configKey(value.resourceType, value.resourceName);
  const values = new Map(draft.next.configs.get(key)?.values);
  if (value.value === null) values.delete(value.name);
  else values.set(value.name, value.value);
  const { resourceType, resourceName } = value;
  draft.next.configs =
    values.size === 0
      ? draft.next.configs.without(key)
      : draft.next.configs.with(key, { resourceType, resourceName, values });
  if (value.name !== MIN_INSYNC) return;
  clearOutdatedFormerIsrs(draft, resourceType === configResourceTypes.topic ? resourceName : null);
}
