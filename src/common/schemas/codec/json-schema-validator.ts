/**
 * Validation against a JSON Schema of draft 4 to 2020-12, by ajv. Around it: patterns run on RE2, every subschema
 * spends from a budget, `uniqueItems` and `enum` are linear, and `multipleOf` is exact. `format` is not checked.
 */
import {
  _,
  Ajv,
  type AnySchema,
  type CodeKeywordDefinition,
  type ErrorObject,
  type KeywordCxt,
  Name,
  type Options,
} from "ajv";
import { Ajv2019 } from "ajv/dist/2019.js";
import { Ajv2020 } from "ajv/dist/2020.js";
import { rescaled } from "../../numbers/decimal.ts";
import { compilePattern } from "../json-schema/pattern.ts";
import { draftOf } from "../json-schema/resolver.ts";
import type { Draft, JsonSchema } from "../json-schema/types.ts";
import { printJson } from "../json-text.ts";
import { ajvDocumentOf, dynamicAnchorsOf } from "./ajv-document.ts";
import { checkUnevaluated } from "./ajv-unevaluated.ts";
import { decimalOf, exactText } from "./decimal.ts";
import { isNumber, isObject, type JsonObject, type JsonValue, parseJson, parseRoundedJson } from "./json-value.ts";
import { Budget } from "./limits.ts";
import { PayloadError, shortened, UnusableSchemaError } from "./payload-error.ts";

/** Compiling blocks the event loop for about 0.3 ms for each. */
const SUBSCHEMAS_MAX = 3_000;
/** For one payload, which is checked without a pause. A step takes up to 300 ns. */
const STEPS_MAX = 1_000_000;
/** For each of these, a payload may take one step more. */
const BYTES_PER_EXTRA_STEP = 4;
/** Of all the patterns of a schema. */
const PATTERN_INSTRUCTIONS_MAX = 200_000;
/** What the patterns may take for one payload, in characters × instructions: RE2's worst case. */
const PATTERN_BASE_STEPS = 4_000_000;
const PATTERN_STEPS_PER_BYTE = 512;
const PATTERN_STEPS_MAX = 50_000_000;

const overMembers = ["additionalProperties", "patternProperties", "propertyNames", "unevaluatedProperties"];
/** Their work grows with the size of the value, besides what their subschemas spend. */
const sizeDependent = [...overMembers, "minProperties", "maxProperties", "minLength", "maxLength", "items", "contains"];
/** Their work grows with their own size. */
const listing = ["properties", "required", "dependencies", "dependentRequired", "dependentSchemas"];
const schemaLists = ["allOf", "anyOf", "oneOf", "items", "prefixItems"];
const schemaMaps = ["properties", "patternProperties", "dependencies", "dependentRequired", "dependentSchemas"];
const drafts: readonly Draft[] = ["draft-04", "draft-06", "draft-07", "2019-09", "2020-12"];
/** The assertions that an earlier draft lacks. */
const laterKeywords = new Set([
  "prefixItems",
  "minContains",
  "maxContains",
  "unevaluatedItems",
  "unevaluatedProperties",
  "$dynamicRef",
  "dependentRequired",
  "dependentSchemas",
  "$recursiveRef",
  "exclusiveMinimum",
  "exclusiveMaximum",
]);

interface Payload {
  readonly text: string;
  readonly rounded: JsonValue;
  /** The arrays of `rounded` with all the digits of their numbers, from the first use. */
  exactArrays: Map<JsonValue[], JsonValue[]> | null;
}

export class JsonSchemaValidator {
  readonly #budget = new Budget();
  readonly #validate: ReturnType<Ajv["compile"]>;
  #patternStepsLeft = 0;
  #patternInstructions = 0;
  #subschemas = 0;
  /** Only while it is checked, and if it has a text. */
  #payload: Payload | null = null;

  /** @throws UnusableSchemaError */
  constructor(schema: JsonSchema) {
    const { document, draft, references } = schema;
    try {
      if (!draft.startsWith("draft-")) checkUnevaluated(schema);
      const anchors = dynamicAnchorsOf(document, references.values());
      const root = ajvDocumentOf(document, draft, anchors);
      const ajv = this.#ajvFor(draft, hasOddNames(schema));
      // A reference's name stands for itself, whatever the base URI is.
      const uris = ajv.opts.uriResolver;
      const resolve = (base: string, ref: string): string =>
        references.has(ref.replace(/#.*/s, "")) ? ref : uris.resolve(base, ref);
      ajv.opts.uriResolver = { ...uris, resolve };
      const idKeyword = draft === "draft-04" ? "id" : "$id";
      const idOf = (each: JsonValue): string | null =>
        isObject(each) && typeof each[idKeyword] === "string" ? each[idKeyword].replace(/#$/, "") : null;
      const taken = new Set([idOf(root), ...references.keys()]);
      for (const [name, referenced] of references) {
        // ajv applies one draft to all documents.
        const refuseIgnored = (keyword: string, value: JsonValue): void => {
          if (!laterKeywords.has(keyword) || value === true || ajv.getKeyword(keyword) !== false) return;
          const remedy = "give the schema the $schema of its reference";
          throw new Error(`${shortened(name)} uses "${keyword}", which ${draft} lacks: ${remedy}`);
        };
        const isLater = drafts.indexOf(draftOf(referenced) ?? draft) > drafts.indexOf(draft);
        const added = ajvDocumentOf(referenced, draft, anchors, isLater ? refuseIgnored : undefined);
        // Two relative paths may reach one file, and ajv takes each `$id` once. The name then stands for the copy.
        const id = idOf(added);
        if (id !== null && id !== name && taken.has(id)) (added as JsonObject)[idKeyword] = `${id}?copy=${taken.size}`;
        taken.add(idOf(added));
        ajv.addSchema(added as AnySchema, name);
      }
      this.#validate = ajv.compile(root as AnySchema);
    } catch (cause) {
      throw new UnusableSchemaError(shortened((cause as Error).message, 300));
    }
  }

  /** @throws PayloadError */
  check(text: string, sizeBytes: number): void {
    this.checkValue(parseRoundedJson(text), sizeBytes, text);
  }

  /** `text` is that of a value whose numbers may have been rounded. @throws PayloadError */
  checkValue(value: JsonValue, sizeBytes: number, text: string | null = null): void {
    this.#payload = text === null ? null : { text, rounded: value, exactArrays: null };
    this.#budget.start(sizeBytes, STEPS_MAX + Math.floor(sizeBytes / BYTES_PER_EXTRA_STEP));
    this.#patternStepsLeft = Math.min(PATTERN_BASE_STEPS + PATTERN_STEPS_PER_BYTE * sizeBytes, PATTERN_STEPS_MAX);
    try {
      if (this.#validate(value) === true) return;
    } catch (cause) {
      if (cause instanceof PayloadError) throw cause;
      throw new PayloadError(cause instanceof RangeError ? "the schema refers to itself without end" : String(cause));
    } finally {
      this.#payload = null;
    }
    const errors = this.#validate.errors ?? [];
    this.#validate.errors = null;
    throw explained(errors, value);
  }

  #ajvFor(draft: Draft, isCareful: boolean): Ajv {
    const isDraft4 = draft === "draft-04";
    const options: Options = {
      strict: false,
      logger: false,
      validateSchema: false,
      validateFormats: false,
      ownProperties: isCareful,
      inlineRefs: false,
      // Without the loop, ajv lets a required property with an empty name be missing.
      loopRequired: isCareful ? 0 : 20,
      loopEnum: 20,
      schemaId: isDraft4 ? "id" : "$id",
      code: { optimize: false, regExp: Object.assign((source: string) => this.#pattern(source), { code: "re2" }) },
    };
    const Dialect = draft === "2020-12" ? Ajv2020 : draft === "2019-09" ? Ajv2019 : Ajv;
    const ajv = new Dialect({ ...options, ignoreKeywordsWithRef: Dialect === Ajv });
    ajv.removeKeyword("id");
    const budget = this.#budget;
    replace(
      ajv,
      "multipleOf",
      "number",
      "must be a multiple of",
      (divisor: number) => (value: number) => isMultiple(value, divisor, budget),
    );
    replace(
      ajv,
      "uniqueItems",
      "array",
      "must not have duplicate items",
      (isWanted: boolean) => (items: JsonValue[]) =>
        !isWanted || areUnique(items, budget) || this.#differInLastDigits(items),
    );
    replace(ajv, "enum", [], "must be one of the values of its enum", (values: JsonValue[]) => oneOf(values, budget));
    replace(ajv, "const", [], "must be the constant", (value: JsonValue) => oneOf([value], budget));
    if (isDraft4) useDraft4Bounds(ajv);
    // ajv looks names up in an object of the evaluated ones, which would inherit `constructor`.
    before(ajv, "unevaluatedProperties", ({ gen, it: { props } }) => {
      if (props instanceof Name) gen.if(_`${props} && ${props} !== true`, _`Object.setPrototypeOf(${props}, null)`);
    });
    this.#meter(ajv);
    return ajv;
  }

  /** Two 64-bit ids can be the same double. */
  #differInLastDigits(items: JsonValue[]): boolean {
    const payload = this.#payload;
    if (payload === null) return false;
    payload.exactArrays ??= pairArrays(payload.rounded, parseJson(payload.text), new Map());
    return areUnique(payload.exactArrays.get(items) as JsonValue[], this.#budget, exactText);
  }

  /** Adds a keyword that ajv applies wherever it finds any other one. */
  #meter(ajv: Ajv): void {
    const budget = this.#budget;
    const spend = (steps: number): void => budget.spend(steps);
    const spendOn = (steps: number, data: JsonValue): void => {
      const isCheap = typeof data === "string" || Array.isArray(data);
      budget.spend(steps + (isCheap ? data.length >> 3 : sizeOf(data)));
    };
    const charge = ({ gen, data }: KeywordCxt, subschemas: number, names: number, isSized: boolean): void => {
      this.#subschemas += subschemas;
      if (this.#subschemas > SUBSCHEMAS_MAX) throw new Error(`it has more than ${SUBSCHEMAS_MAX} subschemas`);
      // ajv copies its list of errors after each failed `$ref`.
      const steps = _`${subschemas + (names >> 3)} + (${new Name("errors")} >> 4)`;
      gen.code(_`${gen.scopeValue("func", { ref: isSized ? spendOn : spend })}(${steps}, ${data})`);
    };
    // Before 2019-09, ajv applies no other keyword beside this one.
    if (ajv.opts.ignoreKeywordsWithRef) before(ajv, "$ref", (context) => charge(context, 1, 0, false));
    const others = Object.keys(ajv.RULES.all);
    ajv.addKeyword({
      keyword: "odradek:meter",
      before: "$comment",
      code: (context) => {
        const schema = context.parentSchema;
        const names = listing.reduce((sum, keyword) => sum + sizeOf(schema[keyword]), 0);
        // A closed object fails at its first other member, so it costs at most what its properties do.
        const isClosed = schema.additionalProperties === false && schema.patternProperties === undefined;
        const isSized = sizeDependent.some(
          (keyword) => schema[keyword] !== undefined && !(isClosed && keyword === "additionalProperties"),
        );
        charge(context, 1 + rulesWithoutKeywords(schema), names, isSized);
      },
    });
    (ajv.getKeyword("odradek:meter") as CodeKeywordDefinition).implements = others;
  }

  #pattern(source: string): { test(text: string): boolean; toString(): string } {
    const pattern = compilePattern(source);
    this.#patternInstructions += pattern.size;
    if (this.#patternInstructions > PATTERN_INSTRUCTIONS_MAX) throw new Error("its patterns are too large");
    const test = (text: string): boolean => {
      this.#budget.spend(1);
      this.#patternStepsLeft -= text.length * pattern.size;
      if (this.#patternStepsLeft >= 0) return pattern.test(text);
      throw new PayloadError(`the data has too much text to match against the pattern ${shortened(source)}`);
    };
    // ajv tells patterns apart by this text.
    return { test, toString: () => source };
  }
}

/**
 * Whether the schema may name a property that is empty, or that every object inherits, such as `constructor`. Only then
 * does ajv need its slower code.
 */
function hasOddNames({ document, references }: JsonSchema): boolean {
  const text = printJson([document, ...references.values()]);
  return ["", ...Object.getOwnPropertyNames(Object.prototype)].some((name) => text.includes(`"${name}"`));
}

/** Adds code in front of that of one of ajv's keywords, if the draft has it. */
function before(ajv: Ajv, keyword: string, generate: (context: KeywordCxt) => void): void {
  const definition = ajv.getKeyword(keyword) as CodeKeywordDefinition | false;
  if (definition === false) return;
  const { code } = definition;
  definition.code = (context, ruleType) => {
    generate(context);
    code(context, ruleType);
  };
}

/** The boolean subschemas and the names of dependencies: each has code, but no keyword that could charge for it. */
function rulesWithoutKeywords(schema: JsonObject): number {
  const members = [
    ...schemaLists.flatMap((keyword) => (Array.isArray(schema[keyword]) ? schema[keyword] : [])),
    ...schemaMaps.flatMap((keyword) => (isObject(schema[keyword]) ? Object.values(schema[keyword]) : [])),
  ];
  return members.reduce<number>((sum, each) => sum + (Array.isArray(each) ? each.length : Number(!isObject(each))), 0);
}

/** Equal values have equal texts. */
function canonical(value: JsonValue, budget?: Budget, numberText: (number: JsonValue) => string = String): string {
  budget?.spend(typeof value === "string" ? 2 + (value.length >> 3) : 2);
  if (isNumber(value)) return numberText(value);
  const textOf = (member: JsonValue): string => canonical(member, budget, numberText);
  if (Array.isArray(value)) return `[${value.map(textOf)}]`;
  if (!isObject(value)) return JSON.stringify(value);
  const names = Object.keys(value).sort();
  return `{${names.map((name) => `${textOf(name)}:${textOf(value[name] as JsonValue)}`)}}`;
}

function areUnique(items: readonly JsonValue[], budget: Budget, numberText?: (number: JsonValue) => string): boolean {
  return new Set(items.map((item) => canonical(item, budget, numberText))).size === items.length;
}

function pairArrays(
  rounded: JsonValue,
  exact: JsonValue,
  pairs: Map<JsonValue[], JsonValue[]>,
): Map<JsonValue[], JsonValue[]> {
  if (Array.isArray(rounded)) {
    pairs.set(rounded, exact as JsonValue[]);
    for (const [index, item] of rounded.entries()) pairArrays(item, (exact as JsonValue[])[index]!, pairs);
  } else if (isObject(rounded)) {
    for (const [name, member] of Object.entries(rounded)) pairArrays(member, (exact as JsonObject)[name]!, pairs);
  }
  return pairs;
}

function oneOf(values: readonly JsonValue[], budget: Budget): (value: JsonValue) => boolean {
  const scalars = new Set(values);
  const texts = new Set(values.filter((value) => typeof value === "object").map((value) => canonical(value)));
  return (value) =>
    scalars.has(value) || (typeof value === "object" && texts.size > 0 && texts.has(canonical(value, budget)));
}

function sizeOf(value: unknown): number {
  if (Array.isArray(value)) return value.length;
  let size = 0;
  if (typeof value === "object") for (const _name in value) size++;
  return size;
}

/** In doubles, 19.99 is no multiple of 0.01. */
function isMultiple(value: number, divisor: number, budget: Budget): boolean {
  if (Number.isSafeInteger(divisor) && Number.isSafeInteger(value)) return value % divisor === 0;
  const [a, b] = [decimalOf(value), decimalOf(divisor)];
  if (a === null || b === null || b.unscaled === 0n) return false;
  const scale = Math.max(a.scale, b.scale);
  budget.spend(10 + (Math.abs(a.scale - b.scale) >> 4));
  return (rescaled(a, scale) as bigint) % (rescaled(b, scale) as bigint) === 0n;
}

/** An empty list of types stands for any. */
function replace<Argument, Data>(
  ajv: Ajv,
  keyword: string,
  type: "number" | "array" | [],
  message: string,
  compile: (argument: Argument, schema: JsonObject) => (data: Data) => boolean,
): void {
  const describe = (argument: unknown): string =>
    typeof argument === "number" || typeof argument === "string" ? `${message} ${JSON.stringify(argument)}` : message;
  const error = { message: ({ schema }: { schema: unknown }) => describe(schema) };
  ajv.removeKeyword(keyword).addKeyword({ keyword, type, errors: false, compile, error });
}

/** In draft 4, `exclusiveMinimum` is a boolean that changes `minimum`. */
function useDraft4Bounds(ajv: Ajv): void {
  ajv.removeKeyword("exclusiveMinimum").removeKeyword("exclusiveMaximum");
  replace(
    ajv,
    "minimum",
    "number",
    "is out of the range that starts at",
    (bound: number, schema) => (value: number) => (schema.exclusiveMinimum === true ? value > bound : value >= bound),
  );
  replace(
    ajv,
    "maximum",
    "number",
    "is out of the range that ends at",
    (bound: number, schema) => (value: number) => (schema.exclusiveMaximum === true ? value < bound : value <= bound),
  );
}

/** Of the errors of a union's branches, the deepest is most likely of the branch that was meant. */
function explained(errors: readonly ErrorObject[], root: JsonValue): PayloadError {
  const depthOf = ({ instancePath }: ErrorObject): number => instancePath.split("/").length;
  const error = errors.slice(-1_000).reduce((best, each) => (depthOf(each) >= depthOf(best) ? each : best));
  const path: (string | number)[] = [];
  let value: JsonValue | undefined = root;
  for (const escaped of error.instancePath.split("/").slice(1)) {
    const name = escaped.replaceAll("~1", "/").replaceAll("~0", "~");
    path.push(Array.isArray(value) ? Number(name) : name);
    value = (value as JsonObject | undefined)?.[name];
  }
  const { missingProperty, additionalProperty, unevaluatedProperty } = error.params;
  if (missingProperty !== undefined) return new PayloadError("is required, but missing", [...path, missingProperty]);
  const extra = additionalProperty ?? unevaluatedProperty;
  if (extra !== undefined) return new PayloadError("is not in the schema", [...path, extra]);
  return new PayloadError(shortened(error.message ?? error.keyword, 200), path);
}
