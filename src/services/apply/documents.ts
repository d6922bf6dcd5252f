/** The documents of a cluster: Strimzi's KafkaTopic, KafkaUser and KafkaConnector, and those of our own. */
import * as v from "valibot";
import { Network } from "../../../base/cidr.ts";
import { operations, patternTypes, permissionTypes, resourceTypes } from "../../../protocol/acls.ts";
import { maskingRuleOf } from "../../broker/config/policies/masking-rule.ts";
import { isPolicyName, POLICY_NAME_RULE, PolicyError, policyOf } from "../../broker/config/policies/policy.ts";
import { nearest } from "../../common/config/spelling.ts";
import { shownKey } from "../../common/files/shown-key.ts";
import { COMPATIBILITY_LEVELS } from "../../common/schemas/compatibility.ts";
import { plainSettingValue } from "../http/setting-units.ts";

export const STRIMZI_GROUP = "kafka.strimzi.io";
export const OWN_GROUP = "odradek";

const INT16_MAX = 0x7fff;
const INT32_MAX = 0x7fff_ffff;

/** Strimzi's names for the parts of an ACL. */
export const aclNames = {
  permissions: { allow: permissionTypes.ALLOW, deny: permissionTypes.DENY },
  patterns: { literal: patternTypes.LITERAL, prefix: patternTypes.PREFIXED },
  resources: {
    topic: resourceTypes.TOPIC,
    group: resourceTypes.GROUP,
    cluster: resourceTypes.CLUSTER,
    transactionalId: resourceTypes.TRANSACTIONAL_ID,
  },
  operations: {
    All: operations.ALL,
    Read: operations.READ,
    Write: operations.WRITE,
    Create: operations.CREATE,
    Delete: operations.DELETE,
    Alter: operations.ALTER,
    Describe: operations.DESCRIBE,
    ClusterAction: operations.CLUSTER_ACTION,
    DescribeConfigs: operations.DESCRIBE_CONFIGS,
    AlterConfigs: operations.ALTER_CONFIGS,
    IdempotentWrite: operations.IDEMPOTENT_WRITE,
  },
} as const;

/** Kafka's name of each quota, by Strimzi's. */
export const quotaNames = {
  producerByteRate: "producer_byte_rate",
  consumerByteRate: "consumer_byte_rate",
  requestPercentage: "request_percentage",
  controllerMutationRate: "controller_mutation_rate",
} as const;

export const isMapping = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

// A message follows the path of its field. None quotes a value, which may be a password.

const mapping = v.custom<Record<string, unknown>>(isMapping, "must be a mapping");

/** As in Kubernetes, a field without a value counts as absent. */
function fields<Entries extends v.ObjectEntries>(entries: Entries) {
  const names = Object.keys(entries);
  const message = ({ expected, input }: v.StrictObjectIssue): string =>
    expected === "never"
      ? `is not a known field; the nearest is ${nearest(shownKey(String(input)), names)}`
      : "is required";
  const withValues = (value: Record<string, unknown>): Record<string, unknown> =>
    Object.fromEntries(Object.entries(value).filter(([name, each]) => each !== null || !names.includes(name)));
  return v.pipe(mapping, v.transform(withValues), v.strictObject(entries, message));
}

const text = v.pipe(v.string("must be a string"), v.nonEmpty("must not be empty"));
const flag = v.boolean("must be true or false");
const list = <Item extends v.GenericSchema>(item: Item) => v.array(item, "must be a list");
const oneOf = <const Name extends string>(names: readonly Name[]) =>
  v.picklist(names, `must be one of ${names.join(", ")}`);
const keyOf = <Table extends object>(table: Table) => oneOf(Object.keys(table) as (keyof Table & string)[]);
const numeric = (message: string) => v.pipe(v.union([v.bigint(), v.number()], message), v.transform(Number));

function integer(max: number) {
  const message = `must be an integer from 1 to ${max}`;
  return v.pipe(
    numeric(message),
    v.check((value) => Number.isInteger(value) && value >= 1 && value <= max, message),
  );
}

const rate = v.pipe(
  numeric("must be a number"),
  v.check((value) => value > 0 && Number.isFinite(value), "must be greater than 0"),
);

const scalar = v.union([v.string(), v.bigint(), v.number(), v.boolean()]);
const configValue = v.pipe(
  v.union([scalar, v.array(scalar)], "must be a string, a number, a boolean or a list of these"),
  v.transform((value) => [value].flat().join(",")),
);
const config = v.optional(v.pipe(mapping, v.record(v.string(), configValue)), {});
/** As in Strimzi, a topic config without a value is not set. */
const topicConfig = v.optional(
  v.pipe(
    mapping,
    v.transform((all) => Object.fromEntries(Object.entries(all).filter(([, value]) => value !== null))),
    v.record(v.string(), configValue),
    v.rawTransform(({ dataset, addIssue }) => {
      const plain = Object.entries(dataset.value).map(([key, value]): [string, string] => {
        try {
          return [key, plainSettingValue(key, value)];
        } catch (failure) {
          if (!(failure instanceof RangeError)) throw failure;
          const path: [v.UnknownPathItem] = [{ type: "unknown", origin: "value", input: null, key, value: null }];
          addIssue({ message: `is invalid: ${failure.message.replace(/\.$/, "")}`, path });
          return [key, value];
        }
      });
      return Object.fromEntries(plain);
    }),
  ),
  {},
);

/** Accepted so that Strimzi's files and the output of `kubectl get` apply unchanged. */
const ignored = v.optional(v.unknown());

const metadata = fields({
  name: text,
  labels: v.optional(mapping, {}),
  annotations: v.optional(mapping, {}),
  namespace: ignored,
  creationTimestamp: ignored,
  finalizers: ignored,
  generateName: ignored,
  generation: ignored,
  managedFields: ignored,
  ownerReferences: ignored,
  resourceVersion: ignored,
  selfLink: ignored,
  uid: ignored,
});

const topicSpec = fields({
  topicName: v.optional(text),
  partitions: v.optional(integer(INT32_MAX)),
  replicas: v.optional(integer(INT16_MAX)),
  config: topicConfig,
});

/** Kafka takes any text without a slash. */
function isValidHost(host: string): boolean {
  try {
    if (host.includes("/")) new Network(host);
    return true;
  } catch {
    return false;
  }
}

const aclRule = v.pipe(
  fields({
    type: v.optional(keyOf(aclNames.permissions), "allow"),
    resource: v.pipe(
      fields({
        type: keyOf(aclNames.resources),
        name: v.optional(text),
        patternType: v.optional(keyOf(aclNames.patterns), "literal"),
      }),
      v.check(({ type, name }) => type === "cluster" || name !== undefined, "needs a name"),
    ),
    host: v.optional(v.pipe(text, v.check(isValidHost, "is not a valid network, such as 10.0.0.0/8")), "*"),
    operation: v.optional(keyOf(aclNames.operations)),
    operations: v.optional(list(keyOf(aclNames.operations)), []),
  }),
  v.check(
    (rule) => (rule.operation === undefined) !== (rule.operations.length === 0),
    "needs either operations or operation",
  ),
);

const secretReference = fields({
  valueFrom: fields({ secretKeyRef: fields({ name: text, key: text, optional: ignored }) }),
});
const placeholder = v.pipe(
  v.string(),
  v.regex(/^\$\{[^}:]+:[^}]+\}$/, `must not be the password itself: use valueFrom, or a placeholder like \${env:NAME}`),
);

const userSpec = fields({
  authentication: v.optional(
    v.pipe(
      fields({
        type: oneOf(["scram-sha-512", "tls", "tls-external"]),
        password: v.optional(v.lazy((value) => (typeof value === "string" ? placeholder : secretReference))),
        renewalDays: ignored,
        validityDays: ignored,
      }),
      v.check(
        ({ type, password }) => password === undefined || type === "scram-sha-512",
        "can have a password only with the type scram-sha-512",
      ),
    ),
  ),
  authorization: v.optional(fields({ type: v.optional(oneOf(["simple"])), acls: v.optional(list(aclRule), []) })),
  quotas: v.optional(
    fields({
      producerByteRate: v.optional(integer(Number.MAX_SAFE_INTEGER)),
      consumerByteRate: v.optional(integer(Number.MAX_SAFE_INTEGER)),
      requestPercentage: v.optional(rate),
      controllerMutationRate: v.optional(rate),
    }),
    {},
  ),
  template: ignored,
});

const connectorSpec = fields({
  class: text,
  tasksMax: v.optional(integer(INT32_MAX)),
  version: v.optional(text),
  config,
  state: v.optional(oneOf(["running", "paused", "stopped"])),
  pause: v.optional(flag),
  autoRestart: v.optional(fields({ enabled: v.optional(flag, true), maxRestarts: ignored })),
  listOffsets: ignored,
  alterOffsets: ignored,
});

const registeredReference = fields({ name: text, subject: text, version: integer(INT32_MAX) });
const declaredReference = fields({ name: text, document: text });

const schemaSpec = fields({
  subject: v.optional(text),
  type: v.optional(oneOf(["avro", "protobuf", "json"]), "avro"),
  compatibility: v.optional(oneOf(COMPATIBILITY_LEVELS)),
  references: v.optional(
    list(v.lazy((value) => (isMapping(value) && "subject" in value ? registeredReference : declaredReference))),
    [],
  ),
  schema: text,
});

/** The controller's own parser decides. */
const specParsedBy = (parse: (name: string, value: unknown) => unknown) =>
  v.pipe(
    mapping,
    v.rawCheck(({ dataset, addIssue }) => {
      try {
        if (dataset.typed) parse("name", dataset.value);
      } catch (failure) {
        if (!(failure instanceof PolicyError)) throw failure;
        const path = failure.path.map((key) => ({ type: "unknown", origin: "value", input: null, key, value: null }));
        addIssue({ message: failure.problem, path: path as [v.UnknownPathItem] });
      }
    }),
  );

const documentWith = <Spec extends v.GenericSchema>(spec: Spec) =>
  fields({ apiVersion: text, kind: text, metadata, spec, status: ignored });

/** Its name becomes part of a setting's. */
const storedDocument = (parse: (name: string, value: unknown) => unknown) =>
  v.pipe(
    documentWith(specParsedBy(parse)),
    v.forward(
      v.check(({ metadata }) => isPolicyName(metadata.name), `must have ${POLICY_NAME_RULE}`),
      ["metadata", "name"],
    ),
  );

export const documentSchemas = {
  KafkaTopic: documentWith(v.optional(topicSpec, {})),
  KafkaUser: documentWith(v.optional(userSpec, {})),
  KafkaConnector: documentWith(connectorSpec),
  Schema: documentWith(schemaSpec),
  TopicPolicy: storedDocument(policyOf),
  MaskingRule: storedDocument(maskingRuleOf),
};

export type Kind = keyof typeof documentSchemas;
export const groupOf = (kind: Kind): string => (kind.startsWith("Kafka") ? STRIMZI_GROUP : OWN_GROUP);

export type DocumentOf<K extends Kind> = v.InferOutput<(typeof documentSchemas)[K]>;
export type AclRule = v.InferOutput<typeof aclRule>;

/** One valid document. */
export interface Declared<K extends Kind> {
  /** In the cluster: the topic, the principal without `User:`, the connector or the subject. */
  readonly name: string;
  /** `metadata.name`. */
  readonly documentName: string;
  readonly spec: DocumentOf<K>["spec"];
  /** FILE:LINE of the document, or of a field in its spec. */
  at(...path: (string | number)[]): string;
}

export type Declarations = { readonly [K in Kind]: Declared<K>[] };

/** What `export` prints, without the `apiVersion`. */
export interface Exported {
  readonly kind: Kind;
  readonly metadata: { readonly name: string };
  readonly spec: object;
}
