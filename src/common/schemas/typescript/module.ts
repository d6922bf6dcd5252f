/** TypeScript types for the values that a typed topic decodes. */
import type { NewSchema } from "../codec/registry-client.ts";
import type { ParsedSchema } from "../parse.ts";
import { avroType } from "./avro.ts";
import { Declarations, pascalCase } from "./declarations.ts";
import { jsonSchemaType } from "./json-schema.ts";
import { protobufType } from "./protobuf.ts";

export const GENERATED_HEADER =
  "// Written by `odradek schemas types`. Do not edit: change the schema, and run it again.\n";

export interface TypedSource {
  /** A subject, or the name of a file without its extension. */
  readonly name: string;
  /** The type of a subject's values always gets the subject's name too. */
  readonly isSubject: boolean;
  readonly schema: ParsedSchema;
  /** What a serde needs to register it. Null if that is not known, or if the module may have only types. */
  readonly definition: NewSchema | null;
}

/** `decimalModule` is the package from which it imports `Decimal`. @throws SchemaError, UnusableSchemaError */
export function typeScriptModule(sources: readonly TypedSource[], decimalModule: string): string {
  const declarations = new Declarations();
  for (const { name, isSubject, schema } of sources) {
    const root = (): string => {
      if (schema.type === "AVRO") return avroType(schema.root, declarations);
      return schema.type === "JSON" ? jsonSchemaType(schema, name, declarations) : protobufType(schema, declarations);
    };
    // A file of enums is there to be imported.
    if (schema.type !== "PROTOBUF" || schema.messages.length > 0) declarations.add(name, root, !isSubject);
  }
  const blocks = [declarations.print(decimalModule), ...definitionsOf(sources)].filter((block) => block !== "");
  return `${GENERATED_HEADER}\n${blocks.join("\n") || "export {};\n"}`;
}

/** A constant for each source, to spread into the options of `Serdes.SchemaRegistry`. */
function definitionsOf(sources: readonly TypedSource[]): string[] {
  const taken = new Set<string>();
  return sources.flatMap(({ name, definition }) => {
    if (definition === null) return [];
    const usual = `${pascalCase(name).replace(/^./, (first) => first.toLowerCase())}Schema`;
    let free = usual;
    for (let number = 2; taken.has(free); number++) free = `${usual}${number}`;
    taken.add(free);
    const { schemaType, schema, references = [] } = definition;
    const members = Object.entries({ schemaType, schema, ...(references.length > 0 && { references }) });
    const lines = members.map(([member, value]) => `  ${member}: ${JSON.stringify(value)},\n`);
    return `export const ${free} = {\n${lines.join("")}} as const;\n`;
  });
}
