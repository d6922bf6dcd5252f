/** The type, the reading expression and the writing statements of a layout of `protocol/own/`. */
import type { Layout } from "../own/layout.ts";
import { type OwnTag, ownTags } from "../own/tags.ts";
import { includes } from "./read.ts";
import type { Shape } from "./wire.ts";

/** In the order of their tags. */
export function ownTagsOf({ struct, flexible, range }: Shape): OwnTag[] {
  if (!includes(flexible, range.max)) return [];
  return ownTags.filter(({ within }) => within === struct.name).sort((a, b) => a.tag - b.tag);
}

const simpleTypes: Readonly<Record<Extract<Layout, string>, string>> = {
  bool: "boolean",
  int8: "number",
  int16: "number",
  int32: "number",
  int64: "number",
  uuid: "string",
  bytes: "Uint8Array",
  string: "string",
  nullableString: "string | null",
  compactString: "string",
  compactNullableString: "string | null",
  nothing: "null",
  flag: "boolean",
  rest: "Uint8Array",
};

const isIdentifier = (name: string): boolean => /^\w+$/.test(name);

function fieldsText(fields: Readonly<Record<string, Layout>>, textOf: (layout: Layout) => string): string {
  const each = Object.entries(fields).map(([name, of]) => `${isIdentifier(name) ? name : `"${name}"`}: ${textOf(of)}`);
  return `{ ${each.join(", ")} }`;
}

export function layoutType(layout: Layout, jsonType = "unknown"): string {
  if (typeof layout === "string") return simpleTypes[layout];
  switch (layout.kind) {
    case "text":
      return "string";
    case "json":
      return jsonType;
    case "struct":
      return fieldsText(layout.fields, (of) => layoutType(of, jsonType));
    case "compactArray":
    case "repeated":
      return `ReadonlyArray<${layoutType(layout.of, jsonType)}>`;
    case "names":
      return "readonly string[]";
    case "nullable":
    case "appended":
      return `${layoutType(layout.of, jsonType)} | null`;
  }
}

/** A parenthesized expression if it is an object, so that it can be the body of an arrow function. */
export function layoutRead(layout: Layout): string {
  if (layout === "nothing") return "null";
  if (layout === "flag") return "true";
  if (layout === "rest") return "from.raw(from.remaining)";
  if (typeof layout === "string") return `from.${layout}()`;
  switch (layout.kind) {
    case "text":
      return `own.readText(from, ${layout.bytesMax ?? Infinity})`;
    case "json":
      return `own.readJson(from, ${layout.bytesMax ?? Infinity})`;
    case "struct":
      return `(${fieldsText(layout.fields, layoutRead)})`;
    case "compactArray":
      return `Array.from({ length: from.compactArrayLength(1) }, () => ${layoutRead(layout.of)})`;
    case "repeated":
      return `own.readRepeated(from, ${layout.countMax}, () => ${layoutRead(layout.of)})`;
    case "names":
      return `own.readNames(from, ${layout.countMax})`;
    case "nullable":
      return `from.bool() ? ${layoutRead(layout.of)} : null`;
    case "appended":
      return `from.remaining > 0 ? ${layoutRead(layout.of)} : null`;
  }
}

/** A function of a `Reader`. */
export function layoutReader(layout: Layout): string {
  return `(${layout === "nothing" || layout === "flag" ? "" : "from"}) => ${layoutRead(layout)}`;
}

/** The lines that write the value of the expression `access`. */
export function layoutWrite(layout: Layout, access: string): string[] {
  if (layout === "nothing" || layout === "flag") return [];
  if (layout === "rest") return [`to.raw(${access});`];
  if (typeof layout === "string") return [`to.${layout}(${access});`];
  const loop = (of: Layout): string[] => [`for (const each of ${access}) {`, ...layoutWrite(of, "each"), "}"];
  const unlessNull = (of: Layout): string[] => [`if (${access} !== null) {`, ...layoutWrite(of, access), "}"];
  switch (layout.kind) {
    case "text":
      return [`own.writeText(to, ${access});`];
    case "json":
      return [`own.writeJson(to, ${access});`];
    case "struct":
      return Object.entries(layout.fields).flatMap(([name, of]) =>
        layoutWrite(of, isIdentifier(name) ? `${access}.${name}` : `${access}["${name}"]`),
      );
    case "compactArray":
      return [`to.compactArrayLength(${access}.length);`, ...loop(layout.of)];
    case "repeated":
      return loop(layout.of);
    case "names":
      return [`own.writeNames(to, ${access});`];
    case "nullable":
      return [`to.bool(${access} !== null);`, ...unlessNull(layout.of)];
    case "appended":
      return unlessNull(layout.of);
  }
}

/** The import of the functions that the texts above call, if `body` needs it. `up` leads to `protocol/`. */
export function ownImports(body: string, up: string): string[] {
  return /\bown\.(read|write)/.test(body) ? [`import * as own from "${up}own/values.ts";`] : [];
}
