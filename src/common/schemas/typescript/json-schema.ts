/** The TypeScript type of the values of a JSON Schema. It leaves out what a type cannot say, such as bounds and `not`. */
import type { ArrayRule, JsonSchema, NumberRule, ObjectRule, Rule } from "../json-schema/types.ts";
import { arrayOf, DECIMAL, type Declarations, grouped, mapOf, objectOf, pascalCase, unionOf } from "./declarations.ts";

/** `source` names a schema that has no title. @throws SchemaError */
export function jsonSchemaType(schema: JsonSchema, source: string, declarations: Declarations): string {
  const declared = (rule: Rule, name: string): string =>
    // All schemas share the rules for `true` and `false`.
    rule.kind === "any" || rule.kind === "nothing"
      ? typeOf(rule)
      : declarations.refer(rule, () => ({
          fullName: pascalCase(name),
          type: typeOf(rule),
          isInterface: rule.kind === "object",
        }));

  const objectType = ({ properties, required, patternProperties, additional }: ObjectRule): string => {
    const listed = [...new Set([...properties.keys(), ...required])].map((name) => {
      const rule = properties.get(name);
      return { name, type: rule === undefined ? "unknown" : typeOf(rule), isOptional: !required.has(name) };
    });
    const others = [...patternProperties.values(), ...(typeof additional === "boolean" ? [] : [additional])];
    // TypeScript applies an index signature to the listed properties too.
    if (listed.length > 0) return objectOf(listed, others.length > 0 ? "unknown" : null);
    return objectOf([], additional === true ? "unknown" : unionOf(others.map(typeOf)));
  };

  const arrayType = ({ items, tuple, additional, bounds }: ArrayRule): string => {
    if (tuple.length === 0) return arrayOf(items === undefined ? "unknown" : typeOf(items));
    const required = bounds.get("minItems")?.value ?? 0;
    const parts = tuple.map((rule, index) => (index < required ? typeOf(rule) : `${grouped(typeOf(rule))}?`));
    if (additional !== false) parts.push(`...${arrayOf(additional === true ? "unknown" : typeOf(additional))}`);
    return `[${parts.join(", ")}]`;
  };

  const intersection = (parts: readonly Rule[]): string => {
    const types: string[] = [];
    let kind: Rule["kind"] | null = null;
    for (const part of parts) {
      // A keyword of another type, such as the `format` of an integer, has a rule too, which says nothing about it.
      const isBasic = ["string", "number", "array", "object", "boolean", "null"].includes(part.kind);
      const isScalar = isBasic && part.kind !== "array" && part.kind !== "object";
      if (isBasic && (isScalar ? types.length > 0 : kind !== null && kind !== part.kind)) continue;
      if (isBasic) kind = part.kind;
      const type = typeOf(part);
      if (type !== "unknown") types.push(type);
    }
    return types.length > 1 ? types.map(grouped).join(" & ") : (types[0] ?? "unknown");
  };

  function typeOf(rule: Rule): string {
    switch (rule.kind) {
      case "null":
      case "boolean":
      case "string":
        return rule.kind;
      case "number":
        return unionOf(["number", ...(hasSafeBounds(rule) ? [] : ["bigint"]), ...(rule.isInteger ? [] : [DECIMAL])]);
      case "nothing":
        return "never";
      case "enum":
      case "const":
        return unionOf([...rule.values].map(literalType));
      case "object":
        return objectType(rule);
      case "array":
        return arrayType(rule);
      case "combined":
        return rule.keyword === "allOf" ? intersection(rule.parts) : unionOf(rule.parts.map(typeOf));
      case "ref":
        return declared(rule.target, /([^/#]*?)(\.schema)?(\.json)?#?$/.exec(rule.uri)?.[1] || source);
      default:
        return "unknown";
    }
  }

  return declared(schema.rules(), schema.name ?? source);
}

/** Beyond those, an integer is decoded as a bigint. */
function hasSafeBounds({ bounds }: NumberRule): boolean {
  const isSafe = (name: string): boolean => Math.abs(bounds.get(name)?.value ?? Infinity) <= Number.MAX_SAFE_INTEGER;
  return ["minimum", "exclusiveMinimum"].some(isSafe) && ["maximum", "exclusiveMaximum"].some(isSafe);
}

function literalType(json: string): string {
  if (json.startsWith("[")) return "unknown[]";
  if (json.startsWith("{")) return mapOf("unknown");
  return /^-?\d{16,}$/.test(json) && !Number.isSafeInteger(Number(json)) ? `${json}n` : json;
}
