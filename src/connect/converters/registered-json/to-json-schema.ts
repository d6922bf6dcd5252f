/** Derives a JSON Schema from a Connect schema, with the `connect.*` keywords of Confluent's converter. */
import { DEPTH_MAX } from "../../../common/schemas/codec/limits.ts";
import { type Json, JsonNumber, parseJson, printJson } from "../../../common/schemas/json-text.ts";
import { DataError } from "../../api/errors.ts";
import { LogicalType, type Schema, type StructSchema } from "../../api/schema.ts";
import { type JsonOptions, writtenText } from "../../values/json-writer.ts";
import { entrySchemaOf, enumValuesOf, isObjectMap, isOneOf, NAMESPACE } from "./names.ts";
import { payloadWriter } from "./payloads.ts";

export interface JsonSchemaOptions extends JsonOptions {
  readonly allowsAdditionalProperties: boolean;
}

type Keywords = [string, Json | undefined][];

const NULL_TYPE: Json = new Map([["type", "null"]]);
const numberOf = (value: number | undefined): Json | undefined =>
  value === undefined ? undefined : new JsonNumber(String(value));
const objectOf = (keywords: Keywords): Json =>
  new Map(keywords.filter((entry): entry is [string, Json] => entry[1] !== undefined));

/** @throws DataError */
export function toJsonSchemaText(root: Schema, options: JsonSchemaOptions): string {
  /** `index` is the position in a struct, since the properties of a JSON Schema have no order. */
  function schemaOf(schema: Schema, depth: number, index?: number): Json {
    if (depth > DEPTH_MAX) throw new DataError(`The schema is nested deeper than ${DEPTH_MAX} levels`);
    const position: Keywords = [["connect.index", numberOf(index)]];
    const nulls = schema.optional ? [NULL_TYPE] : [];
    if (isOneOf(schema)) {
      const branches = schema.fields.map((each, at) => schemaOf({ ...each.schema, optional: false }, depth + 1, at));
      return objectOf([...position, ["oneOf", [...nulls, ...branches]]]);
    }
    const keywords = [...typeKeywords(schema, depth + 1), ...annotations(schema)];
    if (!schema.optional) return objectOf([...keywords, ...position]);
    return objectOf([...position, ["oneOf", [...nulls, objectOf(keywords)]]]);
  }

  function typeKeywords(schema: Schema, depth: number): Keywords {
    const typed = (type: string, connectType?: string): Keywords => [
      ["type", type],
      ["connect.type", connectType],
    ];
    switch (schema.type) {
      case "boolean":
        return typed("boolean");
      case "string":
        return [...typed("string"), ["enum", enumValuesOf(schema) ?? undefined]];
      case "bytes":
        return typed(schema.name === LogicalType.DECIMAL && options.numericDecimals ? "number" : "string", "bytes");
      case "float32":
      case "float64":
        return typed("number", schema.type);
      case "array":
        return [...typed("array"), ["items", schemaOf(schema.valueSchema, depth)]];
      case "map":
        return isObjectMap(schema)
          ? [...typed("object", "map"), ["additionalProperties", schemaOf(schema.valueSchema, depth)]]
          : [
              ...typed("array", "map"),
              ["items", objectOf([...typed("object"), properties(entrySchemaOf(schema), depth)])],
            ];
      case "struct":
        return [
          ...typed("object"),
          properties(schema, depth),
          ["additionalProperties", options.allowsAdditionalProperties ? undefined : false],
        ];
      default:
        return typed("integer", schema.type);
    }
  }

  function properties({ fields }: StructSchema, depth: number): Keywords[number] {
    return ["properties", new Map(fields.map(({ name, schema }, index) => [name, schemaOf(schema, depth, index)]))];
  }

  function annotations(schema: Schema): Keywords {
    const { name, doc, version, parameters = {}, defaultValue = null } = schema;
    const own = Object.entries(parameters).filter(([key]) => !key.startsWith(NAMESPACE));
    const defaultText = defaultValue === null ? null : writtenText(payloadWriter(schema, options), defaultValue);
    return [
      ["title", name],
      ["description", doc],
      ["default", defaultText === null ? undefined : parseJson(defaultText)],
      ["connect.version", numberOf(version)],
      ["connect.parameters", own.length === 0 ? undefined : new Map(own)],
    ];
  }

  return printJson(schemaOf(root, 0));
}
