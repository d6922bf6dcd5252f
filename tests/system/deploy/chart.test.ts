/** The chart as Helm renders it. A pod's start script runs, and the node's own parser reads the result. */
import { afterAll, describe, expect, test } from "bun:test";
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { version } from "../../../package.json";
import { ClientProperties } from "../../../src/client/properties.ts";
import { parseJaas } from "../../../src/common/config/jaas.ts";
import { parsePropertiesFile } from "../../../src/common/files/properties-file.ts";
import { basicAuthOf } from "../../../src/connect/rest/basic-auth.ts";
import { listenersOf } from "../../../src/connect/rest/settings.ts";
import { readDeclarations } from "../../../src/services/apply/read.ts";
import { httpSettings } from "../../../src/services/http/settings.ts";
import { CHART, hasHelm, program } from "../../harness/deploy-programs.ts";
import { temporary } from "../../harness/place.ts";
import { run } from "../../harness/process.ts";
import { apiServerWith } from "./lookup-server.ts";
import { environmentOf } from "./pod-env.ts";
import { settingsOf } from "./settings.ts";

const PASSWORD = 'a"b\\c$d';
const place = temporary("chart");
afterAll(place.remove);

const ROOT_CA = { kind: "ConfigMap", metadata: { name: "kube-root-ca.crt" } };

/** `cluster` is the objects that Helm can look up, or null to render without a cluster. */
async function template(values, release = "kafka", chart = CHART, { cluster = [ROOT_CA], flags = [] } = {}) {
  await using server = apiServerWith(cluster ?? [], join(place.path, `kubeconfig-${crypto.randomUUID()}`));
  const target = cluster === null ? ["--kube-version=1.30.0"] : ["--dry-run=server", "--disable-openapi-validation"];
  const args = ["--namespace=ns", "--values=-", `--kubeconfig=${server.kubeconfig}`, ...target, ...flags];
  return await run([program("helm"), "template", release, chart, ...args], {
    input: JSON.stringify({ image: "odradek:1", ...values }),
  });
}

async function render(values, release?, chart?, options?) {
  const { stdout, stderr } = await template(values, release, chart, options);
  expect(stdout, stderr).not.toBe("");
  const objects = Bun.YAML.parse(stdout).filter(Boolean);
  return (kind, suffix = "") => objects.find((each) => each.kind === kind && each.metadata.name.endsWith(suffix));
}

/** Runs pod.sh with its files in the test's folder, and with `odradek` as this shell text. */
async function runScript(find, action, variables, odradek) {
  const { data } = find("ConfigMap");
  writeFileSync(join(place.path, "chart.properties"), data["client.properties"]);
  writeFileSync(join(place.path, "broker-replicas"), data["broker-replicas"]);
  writeFileSync(join(place.path, "users"), data.users ?? "");
  writeFileSync(join(place.path, "odradek"), `#!/bin/sh\n${odradek}`, { mode: 0o755 });
  const moved = (text) => text.replaceAll("/tmp/", `${place.path}/`);
  const script = moved(data["pod.sh"])
    .replaceAll("/etc/odradek/chart/client", `${place.path}/chart`)
    .replaceAll("/etc/odradek/chart/broker", `${place.path}/broker`)
    .replaceAll("/etc/odradek/chart/users", `${place.path}/users`)
    .replaceAll("/etc/odradek/tls", `${place.path}/tls`);
  const shell = ["bash", "--posix", "-c"]; // the image's sh
  const words = Object.entries(variables).map(([name, value]) => `${name}=${moved(value)}`);
  return run(["env", "-i", `PATH=${place.path}:/usr/bin:/bin`, ...words, ...shell, script, "pod.sh", action]);
}

function podVariables(find, component, index) {
  const { metadata, spec } = find("StatefulSet", component);
  const pod = {
    metadata: { name: `${metadata.name}-${index}`, labels: { "apps.kubernetes.io/pod-index": `${index}` } },
    status: { hostIP: "fd00::1" },
  };
  return environmentOf(pod, spec.template.spec.containers[0], () => PASSWORD);
}

async function node(find, component, index) {
  const { stdout, stderr } = await runScript(find, "start", podVariables(find, component, index), "env");
  expect(stderr).toBe("");
  const environment = Object.fromEntries(stdout.split("\n").map((line) => line.split(/=(.*)/, 2)));
  const files = {
    "/etc/odradek/chart/server.properties": find("ConfigMap").data["server.properties"],
  };
  const config = settingsOf(environment, files);
  expect(config.notes).toEqual([]);
  return { ...config, environment, text: (name) => config.originals.get(name) };
}

const oneAddress = (external = {}) => ({
  tls: { secretName: "tls", clientAuth: "required" },
  external: { enabled: true, mode: "shared", host: "b-{id}.kafka.example.org", port: 443, ...external },
});

describe.skipIf(!hasHelm() || process.platform !== "linux")("the chart", () => {
  test("never runs the text of a variable that should be a number", async () => {
    const find = await render({});
    const variables = { ...podVariables(find, "broker", 0), WAIT_SECONDS: "PATH[$(echo ran >&2)]" };
    const { exitCode, stderr } = await runScript(find, "before-stop", variables, "");
    expect([exitCode, stderr]).toEqual([2, expect.stringMatching(/^[^\n]*WAIT_SECONDS.* must be numbers\.\n$/)]);
  });

  test("resumes a paused update itself if no job would", async () => {
    const strategyWith = async (brokenPodsFirst) =>
      (await render({ safeToStop: { brokenPodsFirst } }))("StatefulSet").spec.updateStrategy;
    expect([await strategyWith(true), await strategyWith(false)]).toEqual([undefined, { type: "RollingUpdate" }]);
  });

  test("a new cluster gets passwords of its own, unless its values say otherwise", async () => {
    const [find, other] = await Promise.all([render({ connect: { enabled: true, secretName: "c" } }), render({})]);
    const { metadata, data } = find("Secret");
    expect(new Set([...Object.values(data), ...Object.values(other("Secret").data)]).size).toBe(6);
    const broker = await node(find, "broker", 0);
    expect(new Set(broker.listeners.map(({ protocol }) => protocol))).toEqual(new Set(["SASL_PLAINTEXT"]));
    expect(broker.environment.KAFKA_CLIENT_USERS).toBe("admin");
    for (const kind of ["StatefulSet", "Deployment"])
      expect(JSON.stringify(find(kind))).toContain(JSON.stringify({ name: metadata.name, key: "client-passwords" }));
    for (const values of [{ sasl: { enabled: false } }, { tls: { secretName: "t", clientAuth: "required" } }]) {
      const chosen = await render(values);
      expect([chosen("Secret"), chosen("ConfigMap").data["server.properties"].includes("SASL")]).toEqual([
        undefined,
        false,
      ]);
    }
  });

  test("an upgrade keeps the passwords that a cluster has, and adds none", async () => {
    const [secured, open] = await Promise.all([render({}), render({ sasl: { enabled: false } })]);
    const upgrade = (...installed) =>
      render({}, "kafka", CHART, { cluster: [ROOT_CA, ...installed], flags: ["--is-upgrade"] });
    const kept = await upgrade(secured("ConfigMap"), secured("Secret"));
    expect([kept("Secret"), kept("StatefulSet")]).toEqual([secured("Secret"), secured("StatefulSet")]);
    const stillOpen = await upgrade(open("ConfigMap"));
    expect([stillOpen("Secret"), stillOpen("StatefulSet").spec]).toEqual([undefined, open("StatefulSet").spec]);
    // A parent chart may turn this one on in an upgrade.
    expect((await upgrade())("Secret")).toBeDefined();
  });

  test("without a cluster to look at, the values must choose passwords or none", async () => {
    const offline = { cluster: null };
    for (const flags of [[], ["--is-upgrade"]]) {
      const { exitCode, stderr } = await template({}, "kafka", CHART, { ...offline, flags });
      expect([exitCode, stderr]).toEqual([
        1,
        expect.stringMatching(/--dry-run=server.*sasl\.secretName.*sasl\.enabled=false/),
      ]);
    }
    for (const sasl of [{ enabled: false }, { secretName: "s", users: ["admin"] }]) {
      const find = await render({ sasl }, "kafka", CHART, offline);
      expect(find("Secret")).toBeUndefined();
      expect(find("StatefulSet")).toEqual((await render({ sasl }))("StatefulSet"));
    }
  });

  test("a namespace that Helm has yet to create gets passwords too", async () => {
    const cluster = [{ kind: "Namespace", metadata: { name: "default" } }];
    expect((await render({}, "kafka", CHART, { cluster }))("Secret")).toBeDefined();
  });

  test("has the package's version", () => {
    expect(Bun.YAML.parse(readFileSync(join(CHART, "Chart.yaml"), "utf8")).appVersion).toBe(version);
  });

  test("gives three voters with three replicas; further brokers do not vote", async () => {
    const find = await render({ config: { "log.segment.bytes": 1 << 30, "auto.create.topics.enable": false } });
    const [voter, other] = [await node(find, "broker", 2), await node(find, "broker", 3)];
    expect(voter).toMatchObject({ nodeId: 2, isBroker: true, isController: true });
    expect(other).toMatchObject({ nodeId: 3, isBroker: true, isController: false });
    const host = "kafka-odradek-broker-2.kafka-odradek-nodes.ns.svc.cluster.local";
    expect(voter.text("controller.quorum.voters")).toEndWith(`,2@${host}:9093`);
    expect(voter.text("advertised.listeners")).toContain(`CLIENT://${host}:9092`);
    expect(voter.text("odradek.quorum.founding.requires.all.voters")).toBe("true");
    const names = [
      "default.replication.factor",
      "min.insync.replicas",
      "log.segment.bytes",
      "auto.create.topics.enable",
    ];
    expect(names.map(voter.text)).toEqual(["3", "2", "1073741824", "false"]);
    expect(httpSettings(voter, false).allowedHosts).toContain("kafka-odradek.ns.svc");
    expect(voter.environment.ODRADEK_RELAY).toBe("false");
  });

  test.each([
    ["LoadBalancer", 443],
    ["NodePort", 31090],
  ])("puts all brokers behind one %s, and adding a broker changes nothing outside", async (type, port) => {
    const proxyProtocolSources = ["10.0.0.0/24", "fd00::/64"];
    const values = { ...oneAddress({ type, proxyProtocolSources }), controllers: { separate: true } };
    const [find, scaled] = await Promise.all([render(values), render({ ...values, brokers: { replicas: 4 } })]);
    const service = find("Service", "external");
    expect(service.spec).toMatchObject({ type, selector: { "app.kubernetes.io/component": "broker" } });
    expect(service.spec.ports[0].nodePort ?? service.spec.ports[0].port).toBe(port);
    expect([scaled("Service", "external"), scaled("Service", "external-0")]).toEqual([service, undefined]);
    for (const each of [await node(find, "controller", 0), await node(find, "broker", 2)]) {
      const names = ["sni.routing.listeners", "proxy.protocol.listeners", "proxy.protocol.sources"];
      expect(names.map((name) => each.text(`odradek.${name}`))).toEqual([
        "EXTERNAL",
        "EXTERNAL",
        "10.0.0.0/24,fd00::/64",
      ]);
      if (each.isBroker)
        expect(each.text("advertised.listeners")).toContain(`EXTERNAL://b-2.kafka.example.org:${port}`);
    }
  });

  test("routes each broker's name, and the bootstrap name, from a Gateway", async () => {
    const parentRefs = [{ name: "edge", sectionName: "kafka" }];
    const find = await render(oneAddress({ mode: "tlsRoute", tlsRoute: { parentRefs } }));
    const selectorOf = (id) => {
      const { apiVersion, spec } = find("TLSRoute", `-${id}`);
      expect([apiVersion, spec.parentRefs]).toEqual(["gateway.networking.k8s.io/v1", parentRefs]);
      expect(spec.hostnames).toEqual([`b-${id}.kafka.example.org`]);
      const [{ name, port }] = spec.rules[0].backendRefs;
      expect(find("Service", name).spec).toMatchObject({
        type: "ClusterIP",
        ports: [{ port, targetPort: "external" }],
      });
      return find("Service", name).spec.selector;
    };
    expect(selectorOf(2)).toEqual({ "statefulset.kubernetes.io/pod-name": "kafka-odradek-broker-2" });
    expect(selectorOf("bootstrap")).toMatchObject({ "app.kubernetes.io/component": "broker" });
    expect((await node(find, "broker", 2)).text("advertised.listeners")).toContain(
      "EXTERNAL://b-2.kafka.example.org:443",
    );
  });

  test("restarts pods for a setting but not for scaling, and keeps the cluster id", async () => {
    const renders = [
      render({}),
      render({ brokers: { replicas: 5 } }),
      render({ config: { "num.partitions": 2 } }),
      render({}, "other"),
    ];
    const [base, scaled, changed, other] = await Promise.all(renders);
    const pod = (find) => find("StatefulSet").spec.template;
    expect(pod(scaled)).toEqual(pod(base));
    expect(pod(changed)).not.toEqual(pod(base));
    const id = (find) => podVariables(find, "broker", 0).CLUSTER_ID;
    expect(id(changed)).toBe(id(base));
    expect(id(other)).not.toBe(id(base));
    expect(Buffer.from(id(base), "base64url").toString("base64url")).toBe(id(base));
  });

  test("secures every listener, and passes a password with quotes to its commands", async () => {
    const find = await render({
      controllers: { separate: true },
      tls: { secretName: "tls" },
      sasl: { secretName: "sasl", users: ["alice"] },
      external: { enabled: true, type: "NodePort" },
      metrics: { enabled: true, serviceMonitor: { enabled: true } },
    });
    const [controller, broker] = [await node(find, "controller", 1), await node(find, "broker", 1)];
    expect(controller).toMatchObject({ nodeId: 1001, isBroker: false, isController: true });
    expect(broker).toMatchObject({ nodeId: 1, isController: false });
    const protocols = [...controller.listeners, ...broker.listeners].map(({ protocol }) => protocol);
    expect(protocols).toEqual(Array(4).fill("SASL_SSL"));
    expect(httpSettings(broker, false).authenticates).toBe(true);
    const { nodePort } = find("Service", "external-1").spec.ports[0];
    expect(broker.text("advertised.listeners")).toContain(`EXTERNAL://[fd00::1]:${nodePort}`);
    const { settings } = parsePropertiesFile(readFileSync(broker.environment.ODRADEK_COMMAND_CONFIG));
    expect(parseJaas(settings.get("sasl.jaas.config")).options.get("password")).toBe(PASSWORD);
    const [{ spec: monitor }, service] = [find("ServiceMonitor"), find("Service", "nodes")];
    expect(service.metadata.labels).toMatchObject(monitor.selector.matchLabels);
    expect(service.spec.ports).toContainEqual({ name: monitor.endpoints[0].port, port: broker.metricsListener.port });
  });

  test("calls a broker ready only once it is in the ISR of the partitions that have a leader", async () => {
    const find = await render({});
    const variables = podVariables(find, "broker", 1);
    const ready = async (odradek) => {
      await runScript(find, "start", variables, "true");
      writeFileSync(join(place.path, "health"), "");
      return (await runScript(find, "ready", variables, odradek)).exitCode === 0;
    };
    const partition = (leader, replicas, isr) =>
      `printf '\\tTopic: t\\tPartition: 1\\tLeader: ${leader}\\tReplicas: ${replicas}\\tIsr: ${isr}\\tElr: 1\\n'`;
    expect(await ready(partition(0, "0,1,11", "0,11"))).toBe(false);
    expect(await ready("exit 1")).toBe(false);
    expect(await ready(partition(0, "0,1,2", "0,1"))).toBe(true);
    expect(await ready(partition(0, "0,11,21", "0"))).toBe(true);
    expect(await ready(partition("none", "0,1,2", ""))).toBe(true);
  });

  test("does not take one failed DNS lookup for an uninstall, which would skip safe-to-stop", async () => {
    const find = await render({});
    const variables = podVariables(find, "broker", 1);
    const checksWith = async (lookup) => {
      writeFileSync(join(place.path, "getent"), `#!/bin/sh\ncase $2 in kubernetes.*) ;; *) ${lookup} ;; esac`, {
        mode: 0o755,
      });
      writeFileSync(join(place.path, "health"), "");
      writeFileSync(join(place.path, "checks"), "");
      await runScript(find, "before-stop", variables, `echo "$@" >>${place.path}/checks`);
      return readFileSync(join(place.path, "checks"), "utf8");
    };
    expect(await checksWith(`! mkdir ${place.path}/failed`)).toBe("brokers safe-to-stop 1\n");
    expect(await checksWith("exit 2")).toBe("");
  });

  test("runs Connect's workers with a password for their REST API, which the console has too", async () => {
    const find = await render({
      sasl: { secretName: "sasl", users: ["etl"] },
      connect: {
        enabled: true,
        secretName: "c",
        saslUser: "etl",
        pluginVolume: { configMap: { name: "p" } },
        config: { "group.id": "g" },
      },
    });
    const { data } = find("ConfigMap", "connect");
    const { metadata, spec } = find("Deployment").spec.template;
    const moved = (text) => text.replaceAll("/tmp/", `${place.path}/`).replaceAll("/etc/odradek/", `${place.path}/`);
    mkdirSync(join(place.path, "chart"));
    for (const [name, text] of Object.entries(data)) writeFileSync(join(place.path, "chart", name), moved(text));
    writeFileSync(join(place.path, "odradek"), '#!/bin/sh\ncat "$2"', { mode: 0o755 });
    const variables = environmentOf({ metadata: { name: "worker-1" } }, spec.containers[0], () => PASSWORD);
    const words = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
    const { stdout } = await run([
      "env",
      "-i",
      `PATH=${place.path}:/usr/bin:/bin`,
      ...words,
      ...spec.containers[0].command.map(moved),
    ]);

    const { settings } = parsePropertiesFile(Buffer.from(stdout));
    expect(settings.get("group.id")).toBe("g");
    for (const prefix of ["", "producer.", "consumer."]) {
      expect(settings.get(`${prefix}security.protocol`)).toBe("SASL_PLAINTEXT");
      expect(parseJaas(settings.get(`${prefix}sasl.jaas.config`)).options.get("password")).toBe(PASSWORD);
    }
    const mount = spec.containers[0].volumeMounts.find(({ mountPath }) => mountPath === settings.get("plugin.path"));
    expect(spec.volumes).toContainEqual({ name: mount.name, configMap: { name: "p" } });
    const properties = new ClientProperties(settings);
    const authentication = basicAuthOf(properties, { KAFKA_OPTS: moved(variables.KAFKA_OPTS) });
    const broker = await node(find, "broker", 0);
    expect(broker.text("odradek.connect.user.info")).toBe(`admin:${PASSWORD}`);
    expect(await authentication.principalOf(`Basic ${btoa(`admin:${PASSWORD}`)}`)).toBe("User:admin");
    expect(await authentication.principalOf(`Basic ${btoa("admin:")}`)).toBeNull();
    const { hostname, port } = new URL(broker.text("odradek.connect.urls"));
    expect(await listenersOf(properties, true)).toMatchObject([{ address: { host: "", port: Number(port) } }]);
    expect(settings.get("odradek.http.allowed.hosts").split(",")).toContain(hostname);
    expect(metadata.labels).toMatchObject(find("Service", "connect").spec.selector);
    expect(metadata.labels).not.toHaveProperty(["odradek/node"]);
  });

  test("is a dependency that a parent turns off, names, and gives its global values", async () => {
    const parent = join(place.path, "parent");
    cpSync(CHART, join(parent, "charts/odradek"), { recursive: true });
    const dependencies = [{ name: "odradek", alias: "kafka", version: ">=0.0.0-0", condition: "kafka.enabled" }];
    writeFileSync(
      join(parent, "Chart.yaml"),
      JSON.stringify({ apiVersion: "v2", name: "shop", version: "1.0.0", dependencies }),
    );
    const off = await template({ kafka: { enabled: false } }, "shop", parent);
    expect([off.exitCode, off.stdout.trim()]).toEqual([0, ""]);
    const global = {
      imageRegistry: "mirror.example.org",
      imagePullSecrets: ["pull"],
      defaultStorageClass: "fast",
      other: 1,
    };
    const kafka = { enabled: true, image: "registry.example.org:5000/team/odradek:1", nameOverride: "kafka" };
    const { metadata, spec } = (await render({ global, kafka }, "shop", parent))("StatefulSet");
    expect([metadata.name, spec.selector.matchLabels["app.kubernetes.io/name"]]).toEqual([
      "shop-kafka-broker",
      "kafka",
    ]);
    expect(spec.template.spec).toMatchObject({
      imagePullSecrets: [{ name: "pull" }],
      containers: [{ image: "mirror.example.org/team/odradek:1" }],
    });
    expect(spec.volumeClaimTemplates[0].spec.storageClassName).toBe("fast");
  });

  test("takes Bitnami's - for no storage class, and the largest long without quotes", async () => {
    const find = await render({
      global: { defaultStorageClass: "-" },
      config: { "log.flush.interval.ms": 2 ** 63 },
      provisioning: { enabled: true, topics: [{ name: "t", config: { "flush.ms": 2 ** 63 } }] },
    });
    expect(find("StatefulSet").spec.volumeClaimTemplates[0].spec.storageClassName).toBe("");
    expect(find("ConfigMap", "provisioning").data["values.yaml"]).toContain('"flush.ms": 9223372036854775807');
    expect(Object.values(find("ConfigMap").data).join()).toContain("log.flush.interval.ms=9223372036854775807");
  });

  test("takes volumes, an affinity, and the Service's name and port", async () => {
    const nodeAffinity = { preferredDuringSchedulingIgnoredDuringExecution: [] };
    const find = await render({
      fullnameOverride: "bus",
      extraVolumes: [{ name: "keytab", secret: { secretName: "keytab" } }],
      extraVolumeMounts: [{ name: "keytab", mountPath: "/keytab" }],
      affinity: { nodeAffinity },
      service: { ports: { client: 19092 }, annotations: { a: "b" } },
      connect: { enabled: true, secretName: "c" },
    });
    const { affinity, volumes, containers } = find("StatefulSet").spec.template.spec;
    expect(affinity).toEqual({ nodeAffinity, podAntiAffinity: expect.any(Object) });
    expect(volumes).toContainEqual({ name: "keytab", secret: { secretName: "keytab" } });
    expect(containers[0].volumeMounts).toContainEqual({ name: "keytab", mountPath: "/keytab" });
    const { metadata, spec } = find("Service", "bus");
    expect([metadata.annotations, spec.ports[0].port]).toEqual([{ a: "b" }, 19092]);
    expect(find("ConfigMap", "connect").data["connect.properties"]).toContain("=bus.ns.svc.cluster.local:19092");
  });

  test("closes the controller port, and no other, to pods that are not its nodes or jobs", async () => {
    const find = await render({
      connect: { enabled: true, secretName: "c" },
      external: { enabled: true, type: "NodePort", allowUnauthenticated: true },
      metrics: { enabled: true },
      config: { "odradek.schema.registry.listener": ":8081" },
    });
    const selects = ({ matchLabels, matchExpressions = [] }, labels) =>
      Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
      matchExpressions.every(({ key, operator, values }) => (operator === "In") === values.includes(labels[key]));
    const { podSelector, ingress } = find("NetworkPolicy").spec;
    const admits = (labels, port) =>
      ingress.some(
        ({ ports, from }) =>
          ports.some((each) => each.port === port) && (from?.some((peer) => selects(peer.podSelector, labels)) ?? true),
      );
    const [node, job, worker] = ["StatefulSet", "Job", "Deployment"].map((kind) => find(kind).spec.template);
    expect(selects(podSelector, node.metadata.labels)).toBe(true);
    expect([node, job, worker].map(({ metadata }) => admits(metadata.labels, 9093))).toEqual([true, true, false]);
    const ports = [8081, ...node.spec.containers[0].ports.map(({ containerPort }) => containerPort)];
    expect(ports.filter((port) => !admits({}, port))).toEqual([9093]);
    expect((await render({ networkPolicy: { enabled: false } }))("NetworkPolicy")).toBeUndefined();
  });

  test("provisions Bitnami's list of topics and documents, once the brokers are up", async () => {
    const user = { apiVersion: "kafka.strimzi.io/v1", kind: "KafkaUser", metadata: { name: "u" }, spec: {} };
    const find = await render({
      sasl: { secretName: "sasl", users: ["alice", "admin"], superUsers: ["admin"] },
      config: { "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer" },
      provisioning: {
        enabled: true,
        numPartitions: 6,
        topics: [
          { name: "A_b" },
          { name: "c", partitions: "2", replicationFactor: 1, config: { "retention.ms": 604800000 } },
        ],
        documents: [user],
      },
    });
    const readFile = () => Buffer.from(find("ConfigMap", "provisioning").data["values.yaml"]);
    const { declarations } = readDeclarations(["values.yaml"], {
      workingDirectory: place.path,
      readFile,
      warn: () => {},
    });
    expect(declarations.KafkaTopic.map(({ name, spec }) => [name, spec])).toEqual([
      ["A_b", { partitions: 6, config: {} }],
      ["c", { partitions: 2, replicas: 1, config: { "retention.ms": "604800000" } }],
    ]);
    expect(declarations.KafkaUser).toHaveLength(1);
    const [container] = find("Job", "provisioning").spec.template.spec.containers;
    const variables = environmentOf({}, container, () => `first,${PASSWORD}`);
    const odradek = 'if [ "$1" = cluster ]; then seq 3; else cat "$ODRADEK_COMMAND_CONFIG"; fi';
    const { stdout } = await runScript(find, "provision", variables, odradek);
    expect(parsePropertiesFile(Buffer.from(stdout)).settings.get("basic.auth.user.info")).toBe(`admin:${PASSWORD}`);
  });

  test("runs one backup process, with the nodes' credentials and an account of its own", async () => {
    const find = await render({
      sasl: { secretName: "sasl", users: ["alice"] },
      metrics: { enabled: true, serviceMonitor: { enabled: true } },
      backup: { enabled: true, to: "s3://bucket/kafka", keep: "30d", throttle: 50_000_000, secretName: "aws" },
    });
    const { replicas, strategy, template: pod } = find("Deployment", "backup").spec;
    expect([replicas, strategy.type, pod.spec.serviceAccountName]).toEqual([1, "Recreate", "kafka-odradek-backup"]);
    expect(pod.metadata.labels).toMatchObject(find("PodMonitor").spec.selector.matchLabels);
    const [container] = pod.spec.containers;
    expect(container.envFrom).toEqual([{ secretRef: { name: "aws" } }]);
    expect(container.command.slice(2).join(" ")).toBe(
      "backup --follow --to=s3://bucket/kafka --interval=5m --keep=30d --throttle=50000000 --metrics-listener=:9405",
    );
    const variables = environmentOf({}, container, () => "hush");
    const { stdout } = await runScript(find, "backup", variables, 'echo "$1" && cat "$ODRADEK_COMMAND_CONFIG"');
    expect(stdout).toMatch(/^backup\n.*username="inter_broker_user" password="hush"/s);
  });

  test("passes the backup's exclusions and its bucket's settings on", async () => {
    const backup = {
      enabled: true,
      to: "s3://b/k",
      exclude: "tmp",
      singleWriter: true,
      sse: "aws:kms",
      sseKmsKeyId: "alias/k",
    };
    const find = await render({ backup });
    const [container] = find("Deployment", "backup").spec.template.spec.containers;
    expect(container.command.join(" ")).toEndWith("--exclude=tmp --single-writer");
    const variables = environmentOf({}, container, () => "hush");
    const { stdout } = await runScript(find, "backup", variables, 'cat "$ODRADEK_COMMAND_CONFIG"');
    expect(stdout).toEndWith("\nodradek.remote.storage.sse=aws:kms\nodradek.remote.storage.sse.kms.key.id=alias/k\n");
  });

  test("a running node's key store follows the Secret, which is mounted so that Kubernetes updates it", async () => {
    const find = await render({ tls: { secretName: "tls" } });
    const { volumeMounts } = find("StatefulSet").spec.template.spec.containers[0];
    // With a subPath, the files would never change.
    expect(volumeMounts).toContainEqual({ name: "tls", mountPath: "/etc/odradek/tls", readOnly: true });
    const [secret, keyStore] = [join(place.path, "tls"), join(place.path, "keystore.pem")];
    mkdirSync(secret);
    writeFileSync(join(secret, "tls.key"), "key");
    writeFileSync(join(secret, "tls.crt"), "old\n");
    const odradek = `cat ${keyStore}; echo new >${secret}/tls.crt
      until grep -q new ${keyStore}; do sleep 0.2; done; cat ${keyStore}`;
    const { stdout } = await runScript(find, "start", podVariables(find, "broker", 0), odradek);
    rmSync(secret, { recursive: true });
    expect(stdout).toBe("key\nold\nkey\nnew\n");
  });

  test("logs a renewed certificate that it cannot pass on, and keeps the old one", async () => {
    const find = await render({ tls: { secretName: "tls" } });
    const [secret, keyStore] = [join(place.path, "tls"), join(place.path, "keystore")];
    mkdirSync(secret);
    writeFileSync(join(secret, "tls.key"), "key");
    writeFileSync(join(secret, "tls.crt"), "old\n");
    // A failed copy leaves its temporary file, whose name ends in a process id.
    const odradek = `rm ${secret}/tls.crt
      until ls ${keyStore}.[0-9]* >/dev/null 2>&1; do sleep 0.2; done; cat ${keyStore}.pem`;
    const { stdout, stderr } = await runScript(find, "start", podVariables(find, "broker", 0), odradek);
    rmSync(secret, { recursive: true });
    expect(stdout).toBe("key\nold\n");
    expect(stderr).toContain("Failed to copy the TLS certificate");
  });

  test("refuses each value of Bitnami's that it does not take, with the name of ours", async () => {
    const ours = Bun.YAML.parse(readFileSync(join(CHART, "bitnami.yaml"), "utf8"));
    const paths = Object.keys(ours);
    const leaves = paths.filter((path) => !paths.some((other) => other.startsWith(`${path}.`)));
    const values = {};
    for (const path of leaves) path.split(".").reduce((parent, key) => (parent[key] ??= {}), values);
    const { stderr } = await template(values);
    for (const path of leaves) expect(stderr).toContain(`  ${path}: ${ours[path] ? `use ${ours[path]}` : "remove it"}`);
  });

  test.each([
    [{ image: { repository: "bitnami/kafka" } }, "image: use image, as one string"],
    [{ autoCreateTopicsEnable: false }, "use config, with auto.create.topics.enable"],
    [{ controller: { hostIPC: true } }, "controller: use brokers and controllers"],
    [{ sasl: { enabled: false }, service: { type: "LoadBalancer" } }, "service.type would let anyone connect"],
    [{ backup: { enabled: true } }, "needs either backup.to"],
    [{ backup: { enabled: true, to: "/tmp/lost-with-the-pod" } }, "backup"],
    [{ provisioning: { enabled: true } }, "needs provisioning.topics"],
    [{ connect: { enabled: true } }, "needs connect.secretName"],
    [{ connect: { enabled: true, secretName: "c", config: { "rest.extension.classes": "" } } }, "must not set rest."],
    [{ connect: { enabled: true, secretName: "c" }, sasl: { secretName: "s", users: ["a"] } }, "one of sasl.users"],
    [{ image: "" }, "Set image"],
    [{ replicas: 5 }, "replicas"],
    [{ brokers: { replicas: 2 } }, "at least controllers.count"],
    [{ controllers: { count: 2 } }, "count"],
    [{ config: { listeners: "X://:1" } }, "config must not set listeners"],
    [{ config: { "a\nb": 1 } }, "does not match"],
    [{ tls: { clientAuth: "required" } }, "needs tls.secretName"],
    [{ sasl: { users: ["alice"] } }, "need sasl.secretName"],
    [{ sasl: { secretName: "s", users: ["inter_broker_user"] } }, "the nodes' own"],
    [{ sasl: { enabled: false }, external: { enabled: true, host: "k-{id}.example.org" } }, "would let anyone connect"],
    [{ external: { enabled: true, host: "example.org", allowUnauthenticated: true } }, "must contain {id}"],
    [{ external: { ...oneAddress().external, allowUnauthenticated: true } }, "needs tls.secretName"],
    [oneAddress({ host: "b{id}" }), "must contain {id} and a dot"],
    [oneAddress({ mode: "tlsRoute" }), "needs external.tlsRoute.parentRefs"],
  ])("refuses %j", async (values, message) => {
    expect(await template(values)).toMatchObject({ exitCode: 1, stderr: expect.stringContaining(message) });
  });

  test("the job before an upgrade ends the passwords of the users that the values no longer have", async () => {
    const spec = { authentication: { type: "scram-sha-512" } };
    const documents = [{ apiVersion: "kafka.strimzi.io/v1", kind: "KafkaUser", metadata: { name: "shop" }, spec }];
    const sasl = (...users) => ({ secretName: "sasl", users });
    const before = await render({ sasl: sasl("admin", "alice", "bob"), provisioning: { enabled: true, documents } });
    const cluster = [ROOT_CA, before("ConfigMap"), before("StatefulSet", "broker")];
    const options = { cluster, flags: ["--take-ownership"] };
    const after = await render({ sasl: sasl("admin"), safeToStop: { beforeUpgrade: false } }, "kafka", CHART, options);
    const [job] = after("Job", "before-upgrade").spec.template.spec.containers;
    // Bob was added after the first install, so he has no SCRAM credential.
    const odradek = `case "$*" in *--describe*bob) ;; *--describe*) echo "are SCRAM-SHA-512=iterations=4096" ;; *) echo "$*" ;; esac`;
    const { stdout } = await runScript(
      before,
      "before-upgrade",
      environmentOf({}, job, () => PASSWORD),
      odradek,
    );
    expect(stdout.trimEnd().split("\n")).toEqual(
      ["alice", "shop"].map(
        (name) => `configs --alter --delete-config SCRAM-SHA-512 --entity-type users --entity-name ${name}`,
      ),
    );
  });

  test("while no broker runs, the job before an upgrade passes unless it must drain or check", async () => {
    const find = await render({ brokers: { replicas: 4 } });
    const exitCodeWith = async (variables) =>
      (await runScript(find, "before-upgrade", { ODRADEK_COMMAND_CONFIG: "/tmp/client", ...variables }, "exit 1"))
        .exitCode;
    expect(await exitCodeWith({ BROKER_REPLICAS: "4" })).toBe(0);
    expect(await exitCodeWith({ BROKER_REPLICAS: "3" })).toBe(1);
    expect(await exitCodeWith({ BROKER_REPLICAS: "4", CHECK_SECONDS: "1" })).toBe(1);
  });
});
