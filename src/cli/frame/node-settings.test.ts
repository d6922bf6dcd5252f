/** The address and the directory of a node whose file names neither. */
import { expect, test } from "bun:test";
import { MemoryDisk } from "../../../base/testing/memory-disk.ts";
import { bootstrapRecords } from "../../broker/metadata/bootstrap.ts";
import { writeRecord } from "../../broker/metadata/records/serde.ts";
import { brokerRecord } from "../../broker/metadata/testing/controller-fixture.ts";
import { encodeEntries } from "../../broker/raft/driver/batches.ts";
import { loadSettings, readConfigFile, settingsHost } from "./node-settings.ts";

const bytes = (text) => new TextEncoder().encode(text);

/** The files of a node that has advertised this host. */
function dataIn(directory, host) {
  const registration = brokerRecord({ id: 1 });
  registration.value.endPoints[0].host = host;
  const records = [...bootstrapRecords(), registration].map(writeRecord);
  return [
    [`${directory}/meta.properties`, bytes("version=1\nnode.id=1\ncluster.id=c\n")],
    [`${directory}/__cluster_metadata-0/00000000000000000000.log`, encodeEntries({ records }, 0, 1, 0)],
  ];
}

const LOCAL = ["localhost:9092", "/shop/data"];
const BESIDE = ["localhost:9092", "/shop/odradek-data"];
const filesAt = (...paths) => paths.map((path) => [`/shop/${path}`, bytes("x")]);
const twoClusters = () => ["data", "odradek-data"].flatMap((name) => dataIn(`/shop/${name}`, "localhost"));
const AS_APACHE = [":9092", "/tmp/kafka-logs"];

test.each([
  ["num.partitions=3", {}, LOCAL],
  ["num.partitions=3", { files: dataIn("/shop/data", "localhost") }, LOCAL],
  ["port=9192", {}, ["localhost:9192", "/shop/data"]],
  ["listeners=PLAINTEXT://:9192", {}, [":9192", "/shop/data"]],
  ["log.dirs=/d", {}, ["localhost:9092", "/d"]],
  ["log.dirs=/d", { files: dataIn("/d", "localhost") }, ["localhost:9092", "/d"]],
  ["log.dirs=/d", { files: dataIn("/d", "kafka1") }, [":9092", "/d"]],
  ["num.partitions=3", { files: dataIn("/tmp/kafka-logs", "localhost") }, AS_APACHE],
  ["num.partitions=3", { isContainer: true }, AS_APACHE],
  ["advertised.listeners=PLAINTEXT://kafka1:9092", {}, AS_APACHE],
  ["zookeeper.connect=zk:2181", {}, AS_APACHE],
  [
    "advertised.listeners=PLAINTEXT://kafka1:9092",
    { files: dataIn("/shop/data", "localhost") },
    [":9092", "/shop/data"],
  ],
  ["zookeeper.connect=zk:2181", { files: dataIn("/shop/data", "localhost") }, AS_APACHE],
  ["num.partitions=3", { files: dataIn("/shop/data", "kafka1") }, [":9092", "/shop/data"]],
  ["num.partitions=3", { from: "/home", files: dataIn("/shop/data", "localhost") }, LOCAL],
  ["num.partitions=3", { from: "/home" }, ["localhost:9092", "/home/data"]],
  ["num.partitions=3", { files: filesAt("data/products.csv", "data/2026-01/sales.csv") }, BESIDE],
  ["num.partitions=3", { files: filesAt("data/.gitkeep") }, LOCAL],
  ["num.partitions=3", { files: [...filesAt("data/notes.txt"), ...dataIn("/shop/data", "localhost")] }, LOCAL],
  // The node refuses these two, and names the cause.
  ["num.partitions=3", { files: filesAt("data/orders-0/00000000000000000000.log") }, LOCAL],
  ["num.partitions=3", { files: filesAt("data/node-1/meta.properties") }, LOCAL],
  ["num.partitions=3", { files: dataIn("/shop/odradek-data", "localhost") }, BESIDE],
  ["num.partitions=3", { files: twoClusters() }, LOCAL],
  ["num.partitions=3", { from: "/home", files: dataIn("/shop/odradek-data", "localhost") }, BESIDE],
])("a file with only %s, case %#", (text, { files = [], isContainer = false, from = "/shop" }, expected) => {
  const host = settingsHost(MemoryDisk.holding([["/shop/server.properties", bytes(text)], ...files]), from, {});
  const config = loadSettings({ file: readConfigFile("/shop/server.properties", host), isContainer }, host);
  const [listener] = config.brokerListeners;
  expect([`${listener.host}:${listener.port}`, ...config.logDirs]).toEqual(expected);
});

test.each([
  [[], "/shop/odradek-data"],
  [[["log.dir", "/d"]], "/d"],
])("without a file, and with a project's own data folder, the overrides %j give %s", (overrides, expected) => {
  const host = settingsHost(MemoryDisk.holding(filesAt("data/products.csv")), "/shop", {});
  expect(loadSettings({ file: null, overrides }, host).logDirs).toEqual([expected]);
});

test("without a file, a node stays on its data beside a cluster that was started with --data-dir odradek-data", () => {
  const host = settingsHost(MemoryDisk.holding(twoClusters()), "/shop", {});
  expect(loadSettings({ file: null, overrides: [] }, host).logDirs).toEqual(["/shop/data"]);
});
