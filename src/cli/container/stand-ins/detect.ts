/** Decides which service of a Compose file a container is, when all of them have this image. */
import { namePattern } from "../../../common/config/spelling.ts";
import { ConfigError } from "../../../common/files/config-error.ts";
import { type ContainerHost, mountPointsOf } from "../host.ts";
import { ownVariables } from "./variables.ts";

const services = ["broker", "zookeeper", "schema-registry", "rest-proxy", "connect"] as const;

export type Service = (typeof services)[number];
export type StandIn = Exclude<Service, "broker">;

/** Resolves with the first of the names that is this container's, or else with null. */
export type FindOwnName = (names: readonly string[]) => Promise<string | null>;

/** Variables that only the service's own image reads. Clients have others, such as SCHEMA_REGISTRY_URL. */
const marks: Readonly<Record<StandIn, RegExp>> = {
  zookeeper: namePattern(`
    ZOO_* ALLOW_ANONYMOUS_LOGIN ZOOKEEPER_CLIENT_PORT ZOOKEEPER_SECURE_CLIENT_PORT ZOOKEEPER_SERVER_ID
    ZOOKEEPER_SERVERS ZOOKEEPER_TICK_TIME`),
  "schema-registry": namePattern("SCHEMA_REGISTRY_KAFKASTORE_* SCHEMA_REGISTRY_KAFKA_BROKERS"),
  "rest-proxy": namePattern("KAFKA_REST_BOOTSTRAP_SERVERS KAFKA_REST_ZOOKEEPER_CONNECT"),
  connect: namePattern("CONNECT_BOOTSTRAP_SERVERS CONNECT_GROUP_ID CONFIG_STORAGE_TOPIC OFFSET_STORAGE_TOPIC"),
};

const brokerMark = /^KAFKA_(CFG_)?(LISTENERS|ADVERTISED_.*|ZOOKEEPER_CONNECT|PROCESS_ROLES|(NODE|BROKER)_ID|LOG_DIRS)$/;
/** Many files give ZooKeeper a KAFKA_ADVERTISED_HOST_NAME by mistake, but none of these. */
const quorumMark = /^KAFKA_(CFG_)?(ZOOKEEPER_CONNECT|PROCESS_ROLES)$/;

/** What Compose files call the services. */
export const usualNames: Readonly<Record<StandIn, readonly string[]>> = {
  zookeeper: ["zookeeper", "zookeeper1", "zookeeper-1", "zookeeper-server", "zoo", "zoo1", "zk", "zk1"],
  "schema-registry": ["schema-registry", "schemaregistry", "kafka-schema-registry"],
  "rest-proxy": ["rest-proxy", "kafka-rest", "kafka-rest-proxy"],
  connect: ["connect", "kafka-connect", "debezium"],
};

const ZOOKEEPER_MOUNT = /^\/(datalog$|conf\/zoo\.cfg$|(var\/lib\/|bitnami\/|opt\/)?zookeeper)/;

/** @throws ConfigError */
export async function serviceOf(host: ContainerHost, findOwnName: FindOwnName): Promise<Service> {
  const chosen = host.environment.ODRADEK_SERVICE;
  if (chosen) {
    const service = services.find((each) => each === chosen);
    if (service !== undefined) return service;
    throw new ConfigError(`ODRADEK_SERVICE must be one of ${services.join(", ")}, but is ${chosen}.`);
  }
  const variables = [...ownVariables(host.environment).keys()];
  const has = (mark: RegExp): boolean => variables.some((name) => mark.test(name));
  const marked = (Object.keys(marks) as StandIn[]).filter((service) => has(marks[service]));
  const [only] = marked;
  if (only !== undefined && marked.length === 1 && !has(brokerMark)) return only;
  // The services share an env_file, or this is wurstmeister's or the official ZooKeeper, which need no variable.
  const candidates = new Set<StandIn>(has(quorumMark) ? marked : [...marked, "zookeeper"]);
  for (const service of candidates) if ((await findOwnName(usualNames[service])) !== null) return service;
  if (has(brokerMark)) return "broker";
  if (only === undefined) {
    const isZooKeeper =
      !variables.some((name) => name.startsWith("KAFKA_") && !/^KAFKA_(HOME|CONF_FILE|.*OPTS)$/.test(name)) &&
      mountPointsOf(host).some((path) => ZOOKEEPER_MOUNT.test(path));
    return isZooKeeper ? "zookeeper" : "broker";
  }
  throw new ConfigError(
    `The variables are those of several services: ${marked.join(", ")}. Set ODRADEK_SERVICE to one of them.`,
  );
}
