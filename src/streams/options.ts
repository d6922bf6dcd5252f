/** Checks the options of operators and stores, which plain JavaScript would otherwise ignore if they are mistyped. */
import { TopologyError } from "./errors.ts";

type Rule = readonly [expected: string, isValid: (value: unknown) => boolean];

const ofType = (type: string): Rule => [`a ${type}`, (value) => typeof value === type];
const oneOf = (...texts: unknown[]): Rule => [`one of ${texts.join(", ")}`, (value) => texts.includes(value)];

export function isSerde(value: unknown): boolean {
  const { serialize, deserialize } = Object(value) as Record<string, unknown>;
  // A serde that only reads, or only writes, needs no more.
  return typeof serialize === "function" || typeof deserialize === "function";
}

const serde: Rule = ["a serde, such as Serdes.Long()", isSerde];

/** One list for all operators, so that an object with a topic's serdes and its store can be passed to several. */
const rules: Readonly<Record<string, Rule>> = {
  keySerde: serde,
  valueSerde: serde,
  otherValueSerde: serde,
  name: ofType("string"),
  store: ofType("string"),
  stores: ["an array", Array.isArray],
  caching: ofType("boolean"),
  topicConfig: ["an object", (value) => typeof value === "object"],
  timestampExtractor: ofType("function"),
  offsetReset: oneOf("earliest", "latest", "none"),
  whenFull: oneOf("emitEarly", "shutDown"),
  concurrency: ofType("number"),
  historyRetentionMs: ofType("number"),
  maxRecords: ofType("number"),
  partitions: ofType("number"),
  retentionMs: ofType("number"),
  ttlMs: ofType("number"),
  windowSizeMs: ofType("number"),
};

/** Returns the options. @throws TopologyError */
export function checked<Options>(options: Options): Options {
  if (typeof options !== "object" || options === null || Array.isArray(options)) {
    throw new TopologyError(`The options of an operator must be an object, but are ${String(options)}.`);
  }
  if (isSerde(options)) throw new TopologyError("A serde is no options object; pass { keySerde } or { valueSerde }.");
  for (const [name, value] of Object.entries(options)) {
    const rule = Object.hasOwn(rules, name) ? rules[name] : undefined;
    if (rule === undefined) {
      throw new TopologyError(
        `The option ${name} is unknown. Operators and stores take ${Object.keys(rules).sort().join(", ")}.`,
      );
    }
    if (value !== undefined && value !== null && !rule[1](value))
      throw new TopologyError(`The option ${name} must be ${rule[0]}.`);
  }
  return options;
}
