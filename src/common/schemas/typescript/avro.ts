/** The TypeScript type of what the Avro codec decodes in the typed style. */
import { type AvroType, branchName } from "../avro/types.ts";
import { decimalTypeOf, isAmbiguous, isDateType, isFixedUuid } from "../codec/avro-types.ts";
import { arrayOf, DECIMAL, type Declarations, mapOf, nameLiteral, objectOf, unionOf } from "./declarations.ts";

export function avroType(type: AvroType, declarations: Declarations): string {
  const typeOf = (inner: AvroType): string => avroType(inner, declarations);
  if (isDateType(type)) return "Date";
  switch (type.kind) {
    case "null":
    case "boolean":
    case "string":
      return type.kind;
    case "int":
    case "float":
    case "double":
      return "number";
    case "long":
      return "bigint";
    case "bytes":
    case "fixed":
      if (isFixedUuid(type)) return "string";
      return decimalTypeOf(type) === null ? "Buffer" : DECIMAL;
    case "enum": {
      const symbols = unionOf(type.symbols.map((symbol) => JSON.stringify(symbol)));
      return declarations.refer(type, () => ({ fullName: type.fullName, doc: type.doc, type: symbols }));
    }
    case "record":
      return declarations.refer(type, () => {
        const properties = type.fields.map((field) => ({ name: field.name, doc: field.doc, type: typeOf(field.type) }));
        return { fullName: type.fullName, doc: type.doc, type: objectOf(properties), isInterface: true };
      });
    case "union": {
      const named = (branch: AvroType): string =>
        branch.kind === "null" ? "null" : `{ ${nameLiteral(branchName(branch))}: ${typeOf(branch)} }`;
      return unionOf(type.branches.map(isAmbiguous(type) ? named : typeOf));
    }
    case "array":
      return arrayOf(typeOf(type.items));
    default:
      return mapOf(typeOf(type.values));
  }
}
