/**
 * `npm run bench -- services [COMMIT]`: the load that services make, on three nodes of each system at its defaults, and
 * of a commit. The rate is steady, so the figures are the brokers' cost for a record and the time until it is consumed.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Cluster, startCluster } from "../../tests/harness/cluster.ts";
import type { Kind } from "../../tests/harness/launch.ts";
import { temporary } from "../../tests/harness/place.ts";
import { reservePort } from "../../tests/harness/ports.ts";
import { createReplicatedTopic } from "../admin.ts";
import { keystoreSettings, localhostCertificate, oneLine } from "../certificate.ts";
import { mainThreadSeconds, processSeconds, wakeUpsOf } from "../measure.ts";
import type { Run } from "../results.ts";
import { bundledProgram, programAt } from "../subject.ts";
import { ServicesClients, type ServicesJob } from "./clients.ts";
import { keepServices, type ServicesFigures, type ServicesResults, servicesReport } from "./table.ts";

const NODES = 3;
const PARTITIONS = 60;
const ROUND_SECONDS = 8;
const PASSWORD = "bench-secret";

const variants = [
  { title: "Plaintext", topic: "plain", isSecure: false, hasTransactions: false },
  { title: "Clients with TLS and SCRAM", topic: "secure", isSecure: true, hasTransactions: false },
  { title: "Transactions of 100 ms", topic: "transactions", isSecure: false, hasTransactions: true },
] as const;

type Variant = (typeof variants)[number];

export interface ServicesOptions {
  readonly commit: string | undefined;
  readonly withApache: boolean;
  readonly rounds: number;
  readonly recordsPerSecond: number;
  /** For each system, in all variants together. */
  readonly warmUpSeconds: number;
  readonly write: boolean;
  readonly run: Run;
}

interface System {
  readonly label: string;
  readonly cluster: Cluster;
  /** The paths of the clients' properties. */
  readonly plain: string;
  readonly secure: string;
}

async function deploy(label: string, kind: Kind, program: string, directory: string): Promise<System> {
  const addresses: string[] = [];
  while (addresses.length < NODES) addresses.push(`localhost:${await reservePort()}`);
  const scram = "org.apache.kafka.common.security.scram.ScramLoginModule required";
  const cluster = await startCluster({
    kind,
    nodes: NODES,
    asInProduction: true,
    ...(kind === "odradek" && { program }),
    moreListeners: addresses.map((address) => `SASL_SSL://${address}`),
    formatArguments: ["--add-scram", `SCRAM-SHA-512=[name=bench,password=${PASSWORD}]`],
    settings: {
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL",
      "sasl.enabled.mechanisms": "SCRAM-SHA-512",
      "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": `${scram};`,
      ...keystoreSettings(),
    },
  });
  const [plain, secure] = [join(directory, `${label}.properties`), join(directory, `${label}-secure.properties`)];
  writeFileSync(plain, `bootstrap.servers=${cluster.bootstrap}\n`);
  const lines = [
    `bootstrap.servers=${addresses.join(",")}`,
    "security.protocol=SASL_SSL",
    "sasl.mechanism=SCRAM-SHA-512",
    `sasl.jaas.config=${scram} username="bench" password="${PASSWORD}";`,
    "ssl.truststore.type=PEM",
    `ssl.truststore.certificates=${oneLine(localhostCertificate().ca)}`,
  ];
  writeFileSync(secure, lines.join("\n"));
  return { label, cluster, plain, secure };
}

function jobOf(system: System, variant: Variant, recordsPerSecond: number, seconds: number): ServicesJob {
  const { topic, isSecure, hasTransactions } = variant;
  return { properties: isSecure ? system.secure : system.plain, topic, hasTransactions, recordsPerSecond, seconds };
}

async function measure(clients: ServicesClients, { cluster }: System, job: ServicesJob): Promise<ServicesFigures> {
  const sum = (of: (pid: number) => number): number => cluster.nodes.reduce((all, { pid }) => all + of(pid), 0);
  const read = () => ({ cpu: sum(processSeconds), loop: sum(mainThreadSeconds), wakeUps: sum(wakeUpsOf) });
  const before = read();
  const { records, consumed } = await clients.run(job);
  const after = read();
  return {
    cpuMicros: ((after.cpu - before.cpu) * 1e6) / records,
    loopMicros: ((after.loop - before.loop) * 1e6) / records,
    wakeUps: (after.wakeUps - before.wakeUps) / records,
    p50Ms: consumed.p50Ms,
    p99Ms: consumed.p99Ms,
  };
}

export async function runServicesBench(options: ServicesOptions): Promise<void> {
  const { commit, rounds, recordsPerSecond, warmUpSeconds, run } = options;
  const { path, remove } = temporary("services");
  const systems: System[] = [];
  const clients = new ServicesClients();
  try {
    if (options.withApache) systems.push(await deploy("Apache", "apache", "", path));
    systems.push(await deploy("Odradek", "odradek", bundledProgram(), path));
    if (commit !== undefined) systems.push(await deploy(commit, "odradek", await programAt(commit, path), path));
    for (const system of systems) {
      const brokers = system.cluster.nodes.map(({ bootstrap }) => bootstrap);
      for (const variant of variants) {
        await createReplicatedTopic(brokers, variant.topic, PARTITIONS, []);
        await clients.run(jobOf(system, variant, 2 * recordsPerSecond, warmUpSeconds / variants.length));
      }
    }
    const results: ServicesResults = { run, recordsPerSecond, warmUpSeconds, byVariant: {} };
    for (let round = 0; round < rounds; round++) {
      for (const variant of variants) {
        const bySystem = results.byVariant[variant.title] ?? {};
        results.byVariant[variant.title] = bySystem;
        for (const system of round % 2 === 0 ? systems : systems.toReversed()) {
          const figures = await measure(clients, system, jobOf(system, variant, recordsPerSecond, ROUND_SECONDS));
          bySystem[system.label] = [...(bySystem[system.label] ?? []), figures];
        }
      }
    }
    console.log(servicesReport(results).join("\n"));
    if (options.write) keepServices(results);
  } finally {
    await clients.dispose();
    await Promise.all(systems.map(({ cluster }) => cluster.dispose()));
    remove();
  }
}
