/** Files with one broker and ZooKeeper, whose containers are made again, and files that offer more than we serve. */
import { expect, test } from "bun:test";
import { isLong, LONG_ONLY } from "../../../../base/testing/long.ts";
import { until } from "../../../harness/wait.ts";
import type { Project, Service } from "./compose.ts";

const zookeeper = { environment: { ZOOKEEPER_CLIENT_PORT: "2181" } };
const environment = {
  KAFKA_ZOOKEEPER_CONNECT: "zookeeper:2181",
  KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://kafka:9092",
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "1",
};
const volumes = [{ source: "data", target: "/var/lib/kafka/data" }];
const MODULES = "org.apache.kafka.common.security";

async function output(project: Project, line: string, service = "kafka"): Promise<string> {
  const { exitCode, stdout, stderr } = await project.exec(service, line);
  expect(exitCode, stdout + stderr + project.log(service)).toBe(0);
  return stdout.trim();
}

const write = (text: string): string => `echo ${text} | odradek console-producer --topic t`;
const readNext = "odradek console-consumer --topic t --group g --from-beginning --max-messages 1";

/** Lists the topics through the listener on port 9094. */
const listAs = (mechanism: string, login: string): string =>
  `printf '%s\\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=${mechanism} \\
     'sasl.jaas.config=${MODULES}.${login};' > /tmp/client
   odradek topics --bootstrap-server kafka:9094 --command-config /tmp/client --list`;

const withSasl = {
  ...environment,
  KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://kafka:9092,SASL://kafka:9094",
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: "PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT",
  KAFKA_LISTENER_NAME_SASL_OAUTHBEARER_SASL_JAAS_CONFIG: `${MODULES}.oauthbearer.OAuthBearerLoginModule required;`,
};
const unsigned = listAs("OAUTHBEARER", "oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=ann");

/** Declares tests in the suite that has built the image. */
export function loneBrokerCases(up: (services: Record<string, Service>) => Promise<Project>): void {
  test("the only broker stops with its ZooKeeper, and keeps its records and offsets when that has no volume", async () => {
    const project = await up({ zookeeper, kafka: { environment, volumes } });
    await output(project, `${write("one")}; ${write("two")}; ${readNext}`);
    project.container("zookeeper").signal("SIGTERM");
    await project.container("zookeeper").exited;
    await project.recreate(["zookeeper", "kafka"]);
    await project.reach("kafka", "service_healthy");
    expect(project.log("kafka")).not.toContain("Skipping controlled shutdown"); // logged after 8 s without a controller
    expect(await output(project, readNext)).toBe("two");
    await project.recreate(["zookeeper", "kafka"], "SIGKILL");
    await project.reach("kafka", "service_healthy");
    expect(
      await output(project, `${write("three")}; ${readNext}; odradek doctor > /tmp/doctor || cat /tmp/doctor`),
    ).toBe("three");
  });

  test.skipIf(!isLong)(
    `a volume from ZooKeeper mode is imported with the service's variables ${LONG_ONLY}`,
    async () => {
      // The image has no Kafka, so this writes what a broker with one topic leaves. compat-tests/ imports real ones.
      const script = `set -e; cd /var/lib/kafka/data
      mkdir old-0; printf 'version=0\\nbroker.id=1007\\n' > meta.properties; chown -R 1234:1234 .
      printf 'create %s\\n' /cluster '/cluster/id {"id":"4L6g3nShT-eMCtK--X86sw"}' /brokers /brokers/topics \\
        '/brokers/topics/old {"partitions":{"0":[1007]}}' | zookeeper-shell zookeeper:2181
      odradek container run || odradek import-zookeeper --execute
      test -z "$(find . ! -user 1234)"
      exec odradek container run`;
      const project = await up({ zookeeper, kafka: { environment, volumes, command: ["bash", "-c", script] } });
      expect(project.log("kafka")).toContain("docker compose run --rm SERVICE odradek import-zookeeper");
      expect(await output(project, "odradek topics --describe --topic old")).toContain("Leader: 1007");
      expect(await output(project, `${write("one")}; ${readNext}`)).toBe("one");
    },
  );

  test.skipIf(!isLong)(`two brokers refuse a ZooKeeper that has lost their cluster ${LONG_ONLY}`, async () => {
    const second = { environment: { ...environment, KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://second:9092" } };
    const project = await up({ zookeeper, kafka: { environment, volumes }, second });
    await output(project, write("one"));
    await project.recreate(["zookeeper", "kafka"], "SIGKILL");
    await expect(project.reach("kafka", "service_healthy")).rejects.toThrow("Restore the endpoint's dataDir");
  });

  test.skipIf(!isLong)(
    `the only broker, made again without an id or a volume, serves its topics once their records are given up ${LONG_ONLY}`,
    async () => {
      const kafka = { environment: { ...environment } };
      const project = await up({ zookeeper, kafka });
      await output(project, `${write("lost")}; ${readNext}`);
      await project.recreate(["kafka"]);
      await until(() => project.log("kafka").includes("Not healthy: broker 1001 is new"));
      expect(project.log("kafka")).toMatch(/Partition t-0 is offline.*odradek replicas give-up --broker 1001/);
      await output(project, "odradek replicas give-up --broker 1001 --execute");
      await project.reach("kafka", "service_healthy");
      expect(await output(project, `${write("new")}; ${readNext}`)).toBe("new");
      expect(project.log("kafka")).not.toContain("1002");
    },
  );

  test.skipIf(!isLong)(`at another address it gets a new id, and is not healthy ${LONG_ONLY}`, async () => {
    const kafka = { environment: { ...environment } };
    const project = await up({ zookeeper, kafka });
    await output(project, write("lost"));
    kafka.environment.KAFKA_ADVERTISED_LISTENERS = "PLAINTEXT://localhost:9092";
    await project.recreate(["kafka"]);
    await until(() => project.log("kafka").includes("[KafkaServer id=1002] started"));
    expect(project.log("kafka")).toContain("Not healthy: broker 1002 is new");
    await output(project, "test ! -e $ODRADEK_HEALTH_FILE");
  });

  test("an entry point makes a SCRAM user in ZooKeeper, and what is only offered is turned off", async () => {
    const addUser = `kafka-configs.sh --zookeeper zookeeper:2181 --alter --entity-type users --entity-name ann \\
      --add-config "SCRAM-SHA-256=[password=$PASSWORD]" && exec /etc/confluent/docker/run`;
    const kafka = {
      entrypoint: ["bash", "-c", addUser],
      volumes,
      environment: {
        ...withSasl,
        PASSWORD: "first",
        KAFKA_SASL_ENABLED_MECHANISMS: "SCRAM-SHA-256,OAUTHBEARER",
        KAFKA_SSL_ENABLED_MECHANISMS: "PLAIN",
        KAFKA_LISTENER_NAME_SASL_SCRAM___SHA___256_SASL_JAAS_CONFIG: `${MODULES}.scram.ScramLoginModule required;`,
      },
    };
    const offersSasl = { ...zookeeper.environment, KAFKA_OPTS: "-Dzookeeper.authProvider.1=org.example.Sasl" };
    const project = await up({ zookeeper: { environment: offersSasl }, kafka });
    const admits = async (line: string) => (await project.exec("kafka", line)).exitCode === 0;
    const asAnn = (password: string) =>
      listAs("SCRAM-SHA-256", `scram.ScramLoginModule required username=ann password=${password}`);
    expect([await admits(asAnn("first")), await admits(asAnn("second")), await admits(unsigned)]).toEqual([
      true,
      false,
      false,
    ]);
    expect(await output(project, "odradek doctor")).toMatch(
      /NOTE +Turned off ZooKeeper's authProvider.*NOTE +Turned off OAUTHBEARER/s,
    );
    kafka.environment.PASSWORD = "second";
    await project.recreate(["kafka"]);
    await until(() => admits(asAnn("second")), 500);
  });

  test.skipIf(!isLong)(
    `two brokers and a client authenticate with unsigned tokens, if a setting says so ${LONG_ONLY}`,
    async () => {
      const node = (id: number, name: string): Service => ({
        environment: {
          KAFKA_NODE_ID: `${id}`,
          KAFKA_PROCESS_ROLES: id === 1 ? "broker,controller" : "broker",
          KAFKA_CONTROLLER_QUORUM_VOTERS: "1@kafka:9093",
          KAFKA_LISTENERS: id === 1 ? "SASL://:9094,CONTROLLER://:9093" : "SASL://:9094",
          KAFKA_ADVERTISED_LISTENERS: `SASL://${name}:9094`,
          KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: "SASL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
          KAFKA_INTER_BROKER_LISTENER_NAME: "SASL",
          KAFKA_SASL_ENABLED_MECHANISMS: "OAUTHBEARER",
          KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: "OAUTHBEARER",
          KAFKA_SASL_MECHANISM_CONTROLLER_PROTOCOL: "OAUTHBEARER",
          KAFKA_LISTENER_NAME_SASL_OAUTHBEARER_SASL_JAAS_CONFIG: login,
          KAFKA_LISTENER_NAME_CONTROLLER_OAUTHBEARER_SASL_JAAS_CONFIG: login,
          KAFKA_ODRADEK_OAUTH_UNSIGNED_TOKENS_ENABLE: "true",
          KAFKA_CREATE_TOPICS: id === 2 ? "t:1:2" : "",
        },
      });
      const login = `${MODULES}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=node;`;
      const project = await up({ kafka: node(1, "kafka"), second: node(2, "second") });
      expect(await output(project, unsigned)).toBe("t");
      expect(project.log("kafka")).toContain("INSECURE: listener SASL accepts unsigned tokens");
    },
  );
}
