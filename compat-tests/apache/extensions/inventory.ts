/** Finds the declared extensions in a stopped node's log directory, and fails on anything that is not declared. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { basename } from "node:path";
import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { ownContents } from "../../../protocol/own/contents.ts";
import { topicRows } from "../../../src/broker/config/rows/topic.ts";
import { brokerConfigs } from "../../../src/broker/config/table.ts";
import { readStoredMetadata } from "../../../src/broker/identity/repair/metadata-files.ts";
import { applyRecords } from "../../../src/broker/metadata/apply.ts";
import { emptyImage } from "../../../src/broker/metadata/image.ts";
import { ownMetadata } from "../../../src/broker/metadata/records/own-metadata.ts";
import { readRecord } from "../../../src/broker/metadata/records/serde.ts";
import { decodeSnapshot } from "../../../src/broker/raft/driver/snapshot.ts";
import { machinePorts } from "../../../src/common/runtime/ports.ts";
import { ownFiles, ownMarks } from "../../../storage/files/own-files.ts";
import { isApacheFile } from "../../../storage/testing/apache-files.ts";
import { silent } from "../../../storage/testing/log-fixture.ts";

export const ports = machinePorts(() => silent);
export const storedExtensions = [...ownFiles, ...ownMarks, ...ownMetadata, ...ownContents];

export const metadataFiles = (directory, suffix) =>
  readdirSync(`${directory}/__cluster_metadata-0`)
    .filter((name) => name.endsWith(suffix))
    .sort();

/** As Odradek loads it. */
export const imageIn = (directory) => readStoredMetadata(ports.disk, directory).image;

/** Just the records of the latest snapshot, with nothing restored. */
export function snapshotIn(directory) {
  const file = `${directory}/__cluster_metadata-0/${metadataFiles(directory, ".checkpoint").at(-1)}`;
  return applyRecords(emptyImage(), decodeSnapshot(readFileSync(file), file).records.map(readRecord));
}

function declarationOf(declarations, name, isApaches) {
  const found = declarations.find((each) => new Bun.Glob(each.name).match(name));
  if (found === undefined && !isApaches) throw new Error(`${name} is not Apache Kafka's, and is not declared`);
  return found;
}

function* inFiles(directory) {
  for (const path of readdirSync(directory, { recursive: true })) {
    if (statSync(`${directory}/${path}`).isDirectory()) continue;
    const bytes = readFileSync(`${directory}/${path}`);
    yield [declarationOf(ownFiles, path, isApacheFile(basename(path))), `${path} ${Bun.hash(bytes)}`];
    for (const mark of ownMarks) if (mark.within.includes(path) && bytes.includes(mark.name)) yield [mark, path];
    if (!path.endsWith(".log") || path.startsWith("__cluster_metadata")) continue;
    for (const each of ownContents) {
      const isThere =
        each.kind === "topic"
          ? path.startsWith(each.name) && bytes.length > 0
          : bytes.includes(each.name.replace("*", ""));
      if (isThere) yield [each, path.split("/")[0]];
    }
  }
}

function* inMetadata(image) {
  const of = (kind) => ownMetadata.filter((each) => each.kind === kind);
  for (const { resourceType, resourceName, values } of image.configs.values()) {
    const isTopic = resourceType === configResourceTypes.topic;
    for (const [name, value] of values) {
      const isOrdinary = isTopic ? topicRows.some((row) => row.name === name) : brokerConfigs.has(name);
      yield [
        declarationOf(of(isTopic ? "topic setting" : "broker setting"), name, isOrdinary),
        `${resourceName} ${name}=${value}`,
      ];
    }
  }
  for (const name of image.brokers.get(1).features.keys())
    yield [declarationOf(of("feature"), name, name.endsWith(".version")), name];
  for (const { id, principal, resourceName } of image.acls.values()) {
    for (const name of [principal, resourceName]) yield [declarationOf(of("ACL"), name, true), id];
  }
}

/** For each declaration that occurs in node 1's directory, its occurrences with their values. */
export function inventoryOf(directory, image = imageIn(directory)) {
  const found = new Map();
  for (const [extension, occurrence] of [...inFiles(directory), ...inMetadata(image)]) {
    if (extension !== undefined) found.getOrInsert(extension, []).push(occurrence);
  }
  return found;
}
