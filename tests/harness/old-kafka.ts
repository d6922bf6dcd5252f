/** A ZooKeeper-mode Apache Kafka with its own ZooKeeper. Only the long run needs these jars, so it fetches them. */
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { java } from "./java.ts";
import { cache, folder, jars, temporary } from "./place.ts";
import { freePorts } from "./ports.ts";
import { run } from "./process.ts";
import { until } from "./wait.ts";

export const oldReleases = {
  "2.8.2": ["org.apache.kafka:kafka_2.13:2.8.2"],
  // The ZooKeeper client of these releases cannot resolve a host on Java 17.
  "2.1.1": ["org.apache.zookeeper:zookeeper:3.5.9", "org.apache.kafka:kafka_2.12:2.1.1"],
  "2.0.1": ["org.apache.zookeeper:zookeeper:3.5.9", "org.apache.kafka:kafka_2.12:2.0.1"],
} as const;

export type OldRelease = keyof typeof oldReleases;

export interface Source {
  readonly bootstrap: string;
  /** `kill -9`, and a new start. */
  crash(): Promise<void>;
  dispose(): Promise<void>;
}

export async function fetchRelease(release: OldRelease): Promise<void> {
  if (jars(release) !== null) return;
  const home = folder(cache, "jars", release);
  const dependencies = oldReleases[release].map((coordinate) => {
    const [group, artifact, version] = coordinate.split(":");
    return `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version></dependency>`;
  });
  const project = `<modelVersion>4.0.0</modelVersion><groupId>compat</groupId><artifactId>jars</artifactId><version>1</version>`;
  writeFileSync(
    join(home, "pom.xml"),
    `<project>${project}<dependencies>${dependencies.join("")}</dependencies></project>`,
  );
  const fetched = await run(
    ["mvn", "-q", "-B", "-f", home, "dependency:copy-dependencies", `-DoutputDirectory=${home}`],
    { timeoutMs: 300_000 },
  );
  if (fetched.exitCode !== 0) throw new Error(`Maven cannot fetch Kafka ${release}:\n${fetched.stdout}`);
  writeFileSync(join(home, ".complete"), "");
}

const listens = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1", () => resolve(socket.destroy() !== null)).on("error", () =>
      resolve(false),
    );
  });

export async function startOldKafka(release: OldRelease, settings: Readonly<Record<string, string>>): Promise<Source> {
  await fetchRelease(release);
  const { path, remove } = temporary("old-kafka");
  const [zooKeeperPort, port] = (await freePorts(2)) as [number, number];
  const start = (program: string, name: string, properties: Readonly<Record<string, string | number>>) => {
    const file = join(path, `${name}.properties`);
    writeFileSync(
      file,
      Object.entries(properties)
        .map(([key, value]) => `${key}=${value}\n`)
        .join(""),
    );
    return Bun.spawn([...java(program, { set: release }), file], { stdout: "ignore", stderr: "ignore" });
  };
  const zooKeeper = start("org.apache.zookeeper.server.ZooKeeperServerMain", "zookeeper", {
    ...{ dataDir: join(path, "zookeeper"), clientPort: zooKeeperPort, clientPortAddress: "127.0.0.1" },
    ...{ tickTime: 1_000, "admin.enableServer": "false" },
  });
  const startBroker = () =>
    start("kafka.Kafka", "server", {
      "broker.id": 1,
      listeners: `PLAINTEXT://127.0.0.1:${port}`,
      "log.dirs": join(path, "data"),
      "zookeeper.connect": `127.0.0.1:${zooKeeperPort}`,
      "zookeeper.session.timeout.ms": 8_000,
      "zookeeper.connection.timeout.ms": 60_000,
      "offsets.topic.replication.factor": 1,
      "transaction.state.log.replication.factor": 1,
      "transaction.state.log.min.isr": 1,
      "group.initial.rebalance.delay.ms": 0,
      ...settings,
    });
  let broker = startBroker();
  const ready = (): Promise<unknown> =>
    until(() => {
      // It exits while the session of its last run still holds the broker id.
      if (broker.exitCode !== null) broker = startBroker();
      return listens(port);
    }, 200);
  const source: Source = {
    bootstrap: `127.0.0.1:${port}`,
    async crash() {
      broker.kill("SIGKILL");
      await broker.exited;
      await Bun.sleep(10_000); // until its session has expired
      broker = startBroker();
      await ready();
    },
    async dispose() {
      for (const each of [broker, zooKeeper]) each.kill("SIGKILL");
      await Promise.all([broker.exited, zooKeeper.exited]);
      remove();
    },
  };
  await ready().catch(async (failure) => {
    await source.dispose();
    throw failure;
  });
  return source;
}
