/** Warnings for metadata that this node keeps but does not enforce, because its settings leave the feature off. */
import { configResourceTypes } from "../../protocol/config-resources.ts";
import type { Services } from "../apis/services.ts";
import type { MetadataImage } from "../metadata/image.ts";

/** One sentence for each kind that is there. */
export function unservedIn(
  image: MetadataImage,
  { authorizer, tokenSecrets, telemetry }: Pick<Services, "authorizer" | "tokenSecrets" | "telemetry">,
): string[] {
  const { acls, delegationTokens } = image;
  const subscriptions = [...image.configs.values()].filter(
    ({ resourceType }) => resourceType === configResourceTypes.clientMetrics,
  );
  const sentences: readonly [isThere: boolean, sentence: string][] = [
    [
      acls.size > 0 && authorizer === null,
      `ACLs (${acls.size}) are not enforced without authorizer.class.name: every request is allowed`,
    ],
    [
      delegationTokens.size > 0 && tokenSecrets === null,
      `Delegation tokens (${delegationTokens.size}) are kept, but clients cannot authenticate with them without delegation.token.secret.key`,
    ],
    [
      subscriptions.length > 0 && telemetry === undefined,
      `Client metrics subscriptions (${subscriptions.length}) have no effect on a broker without odradek.telemetry.enable`,
    ],
  ];
  return sentences.filter(([isThere]) => isThere).map(([, sentence]) => sentence);
}
