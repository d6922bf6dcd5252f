/** The znodes beneath /odradek, through which a broker finds the endpoint's cluster and joins it. */
import * as v from "valibot";
import type { StaticConfig } from "../../../broker/config/static-config.ts";
import { isValidPath } from "../protocol/paths.ts";

export const OWN_ROOT = "/odradek";
/** Read-only; holds a `ClusterDescription`. */
export const CLUSTER_PATH = `${OWN_ROOT}/cluster`;
/** A broker writes its `JoinRequest` here at every startup. */
export const JOIN_PATH = `${OWN_ROOT}/join`;
/** As in Kafka, each write to this znode generates a broker id from its version. Relative to the chroot. */
export const BROKER_SEQUENCE_PATH = "/brokers/seqid";

/** With ZooKeeper these were read from a broker's file; now only the controller's values count. */
export const controllerOnlySettings = ["unclean.leader.election.enable", "auto.leader.rebalance.enable"] as const;

export const IMPORT_REFUSED =
  "The cluster requires authentication, and ZooKeeper's clients have none. To create users before any broker has " +
  "registered, keep the client port private and set odradek.zookeeper.unauthenticated.import.enable=true in " +
  "zookeeper.properties.";

const brokerId = v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(2 ** 31 - 1));

export const ClusterDescription = v.object({
  version: v.literal(1),
  clusterId: v.pipe(v.string(), v.regex(/^[!-~]{1,255}$/)),
  /** As `controller.quorum.voters`. */
  voters: v.string(),
  protocol: v.picklist(["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]),
  authenticates: v.boolean(),
  hasAuthorizer: v.boolean(),
  /** Whether the first join would reject the users, quotas and configs that were written before it. */
  refusesImport: v.optional(v.boolean(), false),
  /** Null until the first broker joins. */
  chroot: v.nullable(v.string()),
  /** All that are registered, running or not. */
  brokers: v.array(brokerId),
  /** As `addressesText`; null unless exactly one broker is registered. */
  onlyBrokerAddresses: v.optional(v.nullable(v.string()), null),
  /** The endpoint's warnings about features that it runs without, for `odradek doctor` on a broker. */
  turnedOff: v.optional(v.array(v.string()), []),
  settings: v.record(v.string(), v.string()),
});
export type ClusterDescription = v.InferOutput<typeof ClusterDescription>;

export const JoinRequest = v.object({
  chroot: v.pipe(v.string(), v.check(isChroot)),
  /** Null while the broker has no id yet. */
  broker: v.nullable(
    v.object({ id: brokerId, deletesTopics: v.boolean(), balancesLeaders: v.optional(v.boolean(), true) }),
  ),
});
export type JoinRequest = v.InferOutput<typeof JoinRequest>;

/** "" is no chroot. A comma means that the chroot was repeated after each host. */
export function isChroot(path: string): boolean {
  return path === "" || (isValidPath(path) && path.length <= 255 && !/^\/(zookeeper|odradek)(\/|$)|^\/$|,/.test(path));
}

export function hasAuthorizer({ values }: StaticConfig): boolean {
  return values.get("authorizer.class.name")?.text !== "";
}

export function addressesText(listeners: Iterable<{ readonly host: string; readonly port: number }>): string {
  return Array.from(listeners, ({ host, port }) => `${host}:${port}`)
    .sort()
    .join(",");
}
