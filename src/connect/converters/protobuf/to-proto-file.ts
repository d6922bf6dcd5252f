/** Derives a proto3 file from a Connect schema. Its one top-level message has the others nested in it. */
import { DEPTH_MAX } from "../../../common/schemas/codec/limits.ts";
import {
  emptyMessage,
  type FieldNode,
  type FileNode,
  type MessageNode,
  type Option,
  type OptionValue,
} from "../../../common/schemas/protobuf/ast.ts";
import { builtInFile } from "../../../common/schemas/protobuf/built-in.ts";
import { isScalar } from "../../../common/schemas/protobuf/types.ts";
import { DataError } from "../../api/errors.ts";
import { type Field, LogicalType, type PrimitiveSchema, type Schema } from "../../api/schema.ts";
import { inField } from "../../values/field-error.ts";
import {
  isOwnParameter,
  isUnion,
  LOGICAL_MESSAGES,
  Meta,
  Parameter,
  protobufName,
  UNION_PREFIX,
  WRAPPERS_FILE,
} from "./names.ts";

export interface FileOptions {
  /** How a field tells null from zero: with the label `optional`, with a wrapper message, or not at all. */
  readonly nulls: "label" | "wrapper" | "zero";
  readonly scrubNames: boolean;
}

export interface ProtoFile {
  readonly file: FileNode;
  /** The full name of the message that a key or value is. */
  readonly messageName: string;
}

const SCALARS = {
  int8: "int32",
  int16: "int32",
  int32: "int32",
  int64: "int64",
  float32: "float",
  float64: "double",
  boolean: "bool",
  string: "string",
  bytes: "bytes",
} as const;

/** @throws DataError */
export function toProtoFile(schema: Schema, options: FileOptions): ProtoFile {
  if (schema.type === "struct") return new FileBuilder(options).build(schema.name, schema.fields);
  if (schema.type === "array" || schema.type === "map" || schema.name === LogicalType.DECIMAL) {
    const kind = schema.type === "bytes" ? "decimal" : schema.type;
    throw new DataError(`A whole key or value of the type ${kind} has no form in Protobuf; wrap it with HoistField`);
  }
  return { file: builtInFile(WRAPPERS_FILE) as FileNode, messageName: wrapperOf(SCALARS[schema.type]) };
}

function wrapperOf(scalar: string): string {
  const plain = scalar.replace(/^s(int|fixed)/, "int").replace("fixed", "uint");
  return `google.protobuf.${plain.replace(/^(ui|.)/, (start) => start.toUpperCase())}Value`;
}

class FileBuilder {
  readonly #options: FileOptions;
  readonly #imports = new Set<string>();
  #unnamedCount = 0;
  #depth = 0;

  constructor(options: FileOptions) {
    this.#options = options;
  }

  build(connectName: string | undefined, fields: readonly Field[]): ProtoFile {
    const parts = (connectName || this.#nextDefaultName()).split(".").map((part) => this.#name(part));
    const root = this.#message(parts.at(-1) as string, fields);
    if (connectName?.includes(".")) root.options.push(...this.#metaOption("message", [[Meta.NAME, connectName]]));
    const file: FileNode = {
      syntax: "proto3",
      package: parts.slice(0, -1).join("."),
      imports: [...this.#imports].sort().map((path) => ({ path, modifier: null })),
      options: [],
      messages: [root],
      enums: [],
      extends: [],
      services: [],
    };
    return { file, messageName: parts.join(".") };
  }

  #message(name: string, fields: readonly Field[]): MessageNode {
    if (++this.#depth > DEPTH_MAX) throw new DataError(`The schema is nested deeper than ${DEPTH_MAX} levels`);
    const message = emptyMessage(name);
    const members = fields.flatMap((field) => unionMembersOf(field) ?? [field]);
    const numberOf = fieldNumbers(members);
    const fieldNames = new Set(members.map((field) => this.#name(field.name)));
    const nodeOf = (field: Field): FieldNode => {
      try {
        return this.#field(message, fieldNames, field, numberOf(field));
      } catch (error) {
        throw inField(field.name, error);
      }
    };
    for (const field of fields) {
      const union = unionMembersOf(field);
      if (union === null) message.fields.push(nodeOf(field));
      else {
        const oneof = this.#localName(field.schema.name?.slice(UNION_PREFIX.length));
        const nodes = union.map((member) => ({ ...nodeOf(member), label: null }));
        message.oneofs.push({ name: oneof, options: [], fields: nodes });
      }
    }
    this.#depth--;
    return message;
  }

  #field(parent: MessageNode, fieldNames: ReadonlySet<string>, { name, schema }: Field, number: number): FieldNode {
    const item = schema.type === "array" ? schema.valueSchema : schema;
    if (schema.type === "array" && (item.type === "array" || item.type === "map")) {
      throw new DataError(`Protobuf has no array of the type ${item.type}`);
    }
    const type = this.#type(parent, fieldNames, item);
    const isRepeated = schema.type === "array" || schema.type === "map";
    // A message is null when it is absent, so it needs no label.
    const needsLabel = schema.optional && this.#options.nulls === "label" && (isScalar(type) || isEnum(schema));
    return {
      label: isRepeated ? "repeated" : needsLabel ? "optional" : null,
      type,
      mapKey: null,
      name: this.#name(name),
      number,
      options: this.#metaOption("field", metaOf(item)),
      group: null,
    };
  }

  /** Declares the type in `parent`, if it needs that. */
  #type(parent: MessageNode, fieldNames: ReadonlySet<string>, schema: Schema): string {
    const logical = LOGICAL_MESSAGES.get(schema.name);
    if (logical !== undefined) return this.#imported(logical.name, logical.file);
    if (schema.type === "struct") {
      return declare(parent, fieldNames, this.#message(this.#localName(schema.name), schema.fields));
    }
    if (schema.type === "map") {
      // A repeated message whose name ends with Entry, which has the encoding of a map and allows any key.
      const name = this.#localName(schema.name).replace(/(^|_)(.)/g, (_, _start, next: string) => next.toUpperCase());
      const entry = [
        { name: "key", schema: schema.keySchema },
        { name: "value", schema: schema.valueSchema },
      ];
      return declare(parent, fieldNames, this.#message(`${name}Entry`, entry));
    }
    if (isEnum(schema)) return this.#enum(parent, schema);
    const given = schema.parameters?.[Parameter.SCALAR_TYPE] ?? "";
    const scalar = isScalar(given) ? given : SCALARS[(schema as PrimitiveSchema).type];
    const isWrapped = schema.optional && this.#options.nulls === "wrapper";
    return isWrapped ? this.#imported(wrapperOf(scalar), WRAPPERS_FILE) : scalar;
  }

  #enum(parent: MessageNode, { parameters = {} }: Schema): string {
    const name = this.#localName(parameters[Parameter.ENUM]);
    if (parent.enums.some((each) => each.name === name)) return name;
    const values = Object.entries(parameters)
      .filter(([key]) => key.startsWith(`${Parameter.ENUM}.`))
      .map(([key, number]) => ({
        name: protobufName(key.slice(Parameter.ENUM.length + 1), false),
        number: Number(number),
        options: [],
      }));
    parent.enums.push({ name, reserved: [], options: [], values });
    return name;
  }

  /** With a leading dot: in the package `io.confluent`, `confluent.type` would otherwise mean `io.confluent.type`. */
  #imported(typeName: string, file: string): string {
    this.#imports.add(file);
    return `.${typeName}`;
  }

  #metaOption(target: "field" | "message", meta: readonly (readonly [string, string])[]): Option[] {
    if (meta.length === 0) return [];
    this.#imports.add("confluent/meta.proto");
    const items = meta.map(
      ([key, value]): OptionValue => ({
        kind: "message",
        entries: [
          ["key", { kind: "string", text: key }],
          ["value", { kind: "string", text: value }],
        ],
      }),
    );
    const value: OptionValue = { kind: "message", entries: [["params", { kind: "list", items }]] };
    return [{ name: `(confluent.${target}_meta)`, value }];
  }

  #localName(fullName: string | undefined): string {
    return fullName ? this.#name(fullName.slice(fullName.lastIndexOf(".") + 1)) : this.#nextDefaultName();
  }

  #nextDefaultName(): string {
    return `ConnectDefault${++this.#unnamedCount}`;
  }

  #name(name: string): string {
    return protobufName(name, this.#options.scrubNames);
  }
}

const isEnum = (schema: Schema): boolean => schema.parameters?.[Parameter.ENUM] !== undefined;

const unionMembersOf = ({ schema }: Field): readonly Field[] | null =>
  schema.type === "struct" && isUnion(schema) ? schema.fields : null;

/** A field that was read from Protobuf keeps its number. The others get the free numbers from 1 on, in their order. */
function fieldNumbers(fields: readonly Field[]): (field: Field) => number {
  const givenTo = ({ schema }: Field): number => Number(schema.parameters?.[Parameter.FIELD_NUMBER] ?? 0);
  const taken = new Set(fields.map(givenTo));
  let last = 0;
  return (field) => {
    if (givenTo(field) > 0) return givenTo(field);
    do last++;
    while (taken.has(last));
    return last;
  };
}

/** Equal messages, such as a change event's `before` and `after`, share a declaration. Others get different names. */
function declare(parent: MessageNode, fieldNames: ReadonlySet<string>, message: MessageNode): string {
  const isEntry = message.name.endsWith("Entry");
  const first = fieldNames.has(message.name) && !isEntry ? `${message.name}Message` : message.name;
  for (let count = 1; ; count++) {
    const name = count === 1 ? first : isEntry ? first.replace(/Entry$/, `${count}Entry`) : `${first}${count}`;
    const named = { ...message, name };
    const declared = parent.messages.find((each) => each.name === name);
    if (declared === undefined && !fieldNames.has(name)) {
      parent.messages.push(named);
      return name;
    }
    if (JSON.stringify(declared) === JSON.stringify(named)) return name;
  }
}

function metaOf({ type, name, parameters = {} }: Schema): [string, string][] {
  const meta: [string, string][] = type === "int8" || type === "int16" ? [[Meta.TYPE, type]] : [];
  const isDecimal = name === LogicalType.DECIMAL;
  const isImplied = LOGICAL_MESSAGES.has(name) || Parameter.ENUM in parameters || !name?.includes(".");
  if (name !== undefined && !isImplied) meta.push([Meta.NAME, name]);
  for (const [key, value] of Object.entries(parameters)) {
    if (isDecimal && key === "scale") meta.push([Meta.SCALE, value]);
    else if (isDecimal && key === Parameter.PRECISION) meta.push([Meta.PRECISION, value]);
    else if (!isOwnParameter(key)) meta.push([`${Meta.PARAMETER_PREFIX}${key}`, value]);
  }
  return meta;
}
