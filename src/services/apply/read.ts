/** Reads and checks the declarations in files and directories. */
import { readdirSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import * as v from "valibot";
import { nearest, similar } from "../../common/config/spelling.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { shownKey } from "../../common/files/shown-key.ts";
import { parseYamlFile, type YamlDocument, type YamlPath } from "../../common/files/yaml.ts";
import {
  type Declarations,
  type Declared,
  type DocumentOf,
  documentSchemas,
  groupOf,
  isMapping,
  type Kind,
  OWN_GROUP,
  STRIMZI_GROUP,
} from "./documents.ts";
import { Refusal } from "./plan.ts";

const FILE_BYTES_MAX = 32 << 20;
const DIRECTORY_DEPTH_MAX = 16;
const KINDS = Object.keys(documentSchemas) as Kind[];
/** Strimzi's kinds that describe servers or operations, and not the content of a cluster. */
const OPERATOR_KIND = /^(Kafka(NodePool|Connect(S2I)?|Bridge|MirrorMaker2?|Rebalance)?)$/;

export interface FileSource {
  readonly workingDirectory: string;
  /** Takes a path as the user gave it. */
  readFile(path: string): Uint8Array;
  warn(message: string): void;
}

export interface Files {
  readonly declarations: Declarations;
  /** KIND/NAME of every document, also of those that an annotation leaves alone. These are never pruned. */
  readonly names: ReadonlySet<string>;
}

/** @throws Refusal with every problem of every file */
export function readDeclarations(paths: readonly string[], source: FileSource): Files {
  const reader = new Reader(source);
  for (const file of new Set(paths.flatMap((path) => filesIn(path, source.workingDirectory)))) reader.readFile(file);
  return reader.result();
}

/** Skips hidden entries, such as `.git` and the `..data` of a mounted ConfigMap. */
function filesIn(path: string, workingDirectory: string, depth = 0): string[] {
  const absolute = resolve(workingDirectory, path);
  let names: string[];
  try {
    if (!statSync(absolute, { throwIfNoEntry: false })?.isDirectory()) {
      return depth === 0 || /\.(ya?ml|json)$/i.test(path) ? [path] : [];
    }
    names = readdirSync(absolute).filter((name) => !name.startsWith("."));
  } catch (cause) {
    throw new Refusal([`Cannot read ${path}: ${(cause as NodeJS.ErrnoException).code}.`]);
  }
  if (depth === DIRECTORY_DEPTH_MAX) throw new Refusal([`${path} is more than ${depth} directories deep.`]);
  const files = names.sort().flatMap((name) => filesIn(join(path, name), workingDirectory, depth + 1));
  if (files.length === 0 && depth === 0) throw new Refusal([`${path} has no .yaml, .yml or .json file.`]);
  return files;
}

type Locate = (path: YamlPath) => string;

class Reader {
  readonly #source: FileSource;
  readonly #declarations: Declarations = {
    KafkaTopic: [],
    KafkaUser: [],
    KafkaConnector: [],
    Schema: [],
    TopicPolicy: [],
    MaskingRule: [],
  };
  readonly #names = new Set<string>();
  readonly #problems: string[] = [];
  /** Where each object, and each value of the label strimzi.io/cluster, was first seen. */
  readonly #firstSeen = new Map<string, Locate>();
  readonly #clusters = new Map<string, { readonly name: unknown; readonly at: Locate }>();
  readonly #skippedKinds = new Set<string>();

  constructor(source: FileSource) {
    this.#source = source;
  }

  readFile(file: string): void {
    let documents: YamlDocument[];
    try {
      const bytes = this.#source.readFile(file);
      if (bytes.length > FILE_BYTES_MAX) throw new ConfigError(`It is larger than ${FILE_BYTES_MAX >> 20} MiB.`);
      documents = parseYamlFile(bytes);
    } catch (cause) {
      if (!(cause instanceof ConfigError)) throw cause;
      this.#problems.push(`${file}: ${cause.message}`);
      return;
    }
    for (const { value, lineOf } of documents) {
      const at: Locate = (path) => `${file}:${lineOf(path)}`;
      if (isMapping(value) && /List$/.test(String(value.kind)) && Array.isArray(value.items)) {
        for (const [index, item] of value.items.entries()) this.#read(item, (path) => at(["items", index, ...path]));
      } else this.#read(value, at);
    }
  }

  result(): Files {
    if (this.#problems.length > 0) throw new Refusal(this.#problems);
    const skipped = [...this.#skippedKinds].join(", ");
    if (skipped !== "") {
      if (this.#names.size === 0) throw new Refusal([`The files have only ${skipped}, and no ${KINDS.join(", ")}.`]);
      this.#source.warn(`Skipping the documents of other kinds: ${skipped}.`);
    }
    return { declarations: this.#declarations, names: this.#names };
  }

  #read(value: unknown, at: Locate): void {
    const kind = this.#kindOf(value, at);
    if (kind === null) return;
    const { success, output, issues } = v.safeParse(documentSchemas[kind], value);
    if (success) this.#add(kind, output, at);
    for (const issue of issues ?? []) {
      const path = (issue.path ?? []).map(({ key }) => key as string | number);
      const field = path.map((key) => (typeof key === "number" ? `[${key}]` : `.${shownKey(key)}`)).join("");
      this.#problems.push(`${at(path)}: ${field.slice(1)} ${issue.message}.`);
    }
  }

  /** Null for a document that is skipped or has a problem. */
  #kindOf(value: unknown, at: Locate): Kind | null {
    const fail = (path: YamlPath, problem: string): null => {
      this.#problems.push(`${at(path)}: ${problem}`);
      return null;
    };
    const { kind, apiVersion } = isMapping(value) ? value : {};
    if (typeof kind !== "string" || typeof apiVersion !== "string") {
      return fail([], "A document must be a mapping with an apiVersion and a kind.");
    }
    const group = apiVersion.split("/", 1)[0];
    const known = KINDS.find((each) => each === kind);
    if (known !== undefined) {
      const expected = groupOf(known);
      if (group === expected && /\/v1((alpha|beta)\d)?$/.test(apiVersion)) return known;
      return fail(["apiVersion"], `The apiVersion of a ${kind} must be ${expected}/v1, not ${shownKey(apiVersion)}.`);
    }
    const isOurs = group === STRIMZI_GROUP || group === OWN_GROUP || similar(kind, KINDS) !== undefined;
    if (isOurs && !OPERATOR_KIND.test(kind)) {
      return fail(["kind"], `${shownKey(kind)} is not a known kind; the nearest is ${nearest(shownKey(kind), KINDS)}.`);
    }
    this.#skippedKinds.add(shownKey(kind));
    return null;
  }

  #add<K extends Kind>(kind: K, document: DocumentOf<K>, at: Locate): void {
    const { name: documentName, labels, annotations } = document.metadata;
    const name = nameInCluster(document);
    this.#names.add(`${kind}/${name}`);
    // The documents of one subject are its versions.
    const identity = `${kind} ${kind === "Schema" ? documentName : name}`;
    const first = this.#firstSeen.getOrInsert(identity, at);
    if (first !== at) this.#problems.push(`${at([])}: ${identity} is already declared at ${first([])}.`);
    this.#checkCluster(kind, labels["strimzi.io/cluster"], at);
    const { "strimzi.io/managed": managed, "strimzi.io/pause-reconciliation": paused } = annotations;
    if (String(managed) === "false" || String(paused) === "true") {
      this.#source.warn(`${at([])}: Skipping ${identity}, which an annotation marks as paused or not managed.`);
      return;
    }
    const declared: Declared<K> = {
      name,
      documentName,
      spec: document.spec,
      at: (...path) => at(path.length === 0 ? [] : ["spec", ...path]),
    };
    this.#declarations[kind].push(declared);
  }

  /** A repository often holds several clusters, whose users must not end up in one. */
  #checkCluster(kind: Kind, name: unknown, at: Locate): void {
    if (typeof name !== "string") return;
    const first = this.#clusters.getOrInsert(kind === "KafkaConnector" ? "connect" : "kafka", { name, at });
    if (first.name === name) return;
    this.#problems.push(
      `${at(["metadata", "labels"])}: This document is for the cluster ${name}, and the one at ${first.at([])} for ${first.name}. Apply the files of one cluster at a time.`,
    );
  }
}

function nameInCluster(document: DocumentOf<Kind>): string {
  if (document.kind === "TopicPolicy" || document.kind === "MaskingRule") return document.metadata.name;
  const { metadata, spec } = document as DocumentOf<Exclude<Kind, "TopicPolicy" | "MaskingRule">>;
  if ("topicName" in spec && spec.topicName !== undefined) return spec.topicName;
  if ("subject" in spec && spec.subject !== undefined) return spec.subject;
  const usesTls = "authentication" in spec && spec.authentication?.type.startsWith("tls");
  return usesTls ? `CN=${metadata.name}` : metadata.name;
}
