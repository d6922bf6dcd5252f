/** Resolves the type names of `.proto` files by Protobuf's scoping rules, and checks what the syntax cannot. */
import { checkNameLength, quote, SchemaError } from "../schema.ts";
import {
  allFields,
  allMessages,
  defaultJsonName,
  type EnumNode,
  type FieldNode,
  type FileNode,
  isMapEntry,
  type MessageNode,
  nameIn,
  optionText,
} from "./ast.ts";
import { isScalar, type ProtobufEnum, type ProtobufField, type ProtobufMessage, type ScalarType } from "./types.ts";

const NOT_MAP_KEYS: readonly string[] = ["float", "double", "bytes"];

type Member = "type" | "package" | "extension";

export class UndefinedTypeError extends SchemaError {}

function invalid(where: string, problem: string): never {
  throw new SchemaError(`Invalid Protobuf schema at ${quote(where)}: ${problem}`);
}

/** The symbols of a schema and of its imports. Files are added after those that they import. */
export class Symbols {
  readonly types = new Map<string, ProtobufMessage | ProtobufEnum>();
  /** The declarations of the map entries that were written out as messages, by full name. */
  readonly mapEntries = new Map<string, MessageNode>();
  /** What each package and message declares, by short name. */
  readonly #members = new Map<string, Map<string, Member>>();
  readonly #enclosing = new Map<string, readonly string[]>();
  readonly #lenient: boolean;

  constructor(lenient: boolean) {
    this.#lenient = lenient;
  }

  /** Returns the file's top-level messages. */
  add(file: FileNode): ProtobufMessage[] {
    const parts = file.package.split(".");
    for (let length = 1; length <= parts.length; length++) this.#addMember(parts.slice(0, length).join("."), "package");
    const messages = this.#declare(file, file, file.package);
    this.#link(file, file, file.package);
    for (const service of file.services) {
      for (const { name, request, response } of service.methods) {
        const where = nameIn(file.package, `${service.name}.${name}`);
        for (const { type } of [request, response]) this.#message(type, file.package, where);
      }
    }
    return messages;
  }

  /** The type that `name` means inside `scope`, which is the full name of a message or a package. */
  resolve(name: string, scope: string): ProtobufMessage | ProtobufEnum | undefined {
    const fullName = this.#fullName(name, scope, "type");
    return fullName === undefined ? undefined : this.types.get(fullName);
  }

  /** The full name of the extension that a custom option names. */
  resolveExtension(name: string, scope: string): string | undefined {
    return this.#fullName(name, scope, "extension");
  }

  /** The innermost scope that has the name's first part decides, even if it lacks the rest. */
  #fullName(name: string, scope: string, wanted: Member): string | undefined {
    if (name.startsWith(".")) return name.slice(1);
    const [first = ""] = name.split(".", 1);
    if (!this.#enclosing.has(scope)) this.#enclosing.set(scope, scopesFrom(scope));
    const found = this.#enclosing.get(scope)!.find((outer) => {
      const member = this.#members.get(outer)?.get(first);
      return first === name ? member === wanted : member === "type" || member === "package";
    });
    return found === undefined ? undefined : nameIn(found, name);
  }

  #addMember(fullName: string, member: Member): void {
    const dot = fullName.lastIndexOf(".");
    const scope = fullName.slice(0, Math.max(dot, 0));
    this.#members.set(
      scope,
      (this.#members.get(scope) ?? new Map<string, Member>()).set(fullName.slice(dot + 1), member),
    );
  }

  #define<T extends ProtobufMessage | ProtobufEnum>(type: T): T {
    this.#addMember(checkNameLength(type.fullName), "type");
    if (this.types.has(type.fullName) && !this.#lenient) invalid(type.fullName, "the name is defined twice");
    this.types.set(type.fullName, type);
    return type;
  }

  #declare(file: FileNode, node: FileNode | MessageNode, scope: string): ProtobufMessage[] {
    for (const each of node.enums) {
      const fullName = nameIn(scope, each.name);
      if (!this.#lenient) checkEnum(each, fullName);
      this.#define({ kind: "enum", fullName, values: each.values, isClosed: file.syntax !== "proto3" });
    }
    for (const { fields } of node.extends)
      for (const { name } of fields) this.#addMember(nameIn(scope, name), "extension");
    return allMessages(node).map((each, index) => {
      const fullName = nameIn(scope, each.name);
      if (isMapEntry(each)) this.mapEntries.set(fullName, each);
      const isImplied = isMapEntry(each) || index >= node.messages.length;
      const localName = file.package === "" ? fullName : fullName.slice(file.package.length + 1);
      const message = this.#define<ProtobufMessage>({
        kind: "message",
        fullName,
        localName,
        isImplied,
        options: each.options,
        fields: [],
        messages: [],
      });
      for (const nested of this.#declare(file, each, fullName)) message.messages.push(nested);
      return message;
    });
  }

  #link(file: FileNode, node: FileNode | MessageNode, scope: string): void {
    for (const { extendee, fields } of node.extends) {
      this.#message(extendee, scope, `extend ${extendee}`);
      for (const field of fields) this.#field(file, field, scope, null);
    }
    for (const each of allMessages(node)) {
      const fullName = nameIn(scope, each.name);
      if (!this.#lenient) checkMessage(each, fullName);
      const { fields } = this.#message(`.${fullName}`, "", fullName);
      for (const field of each.fields) fields.push(this.#field(file, field, fullName, null));
      for (const oneof of each.oneofs)
        for (const field of oneof.fields) fields.push(this.#field(file, field, fullName, oneof.name));
      this.#link(file, each, fullName);
    }
  }

  #type(name: string, scope: string, where: string): ProtobufField["type"] {
    if (isScalar(name)) return name;
    const type = this.resolve(name, scope);
    if (type !== undefined) return type;
    const problem = `the type ${quote(name)} is not defined; define it, or import it with a reference`;
    throw new UndefinedTypeError(`Invalid Protobuf schema at ${quote(where)}: ${problem}`);
  }

  #message(name: string, scope: string, where: string): ProtobufMessage {
    const type = this.#type(name, scope, where);
    return typeof type !== "string" && type.kind === "message"
      ? type
      : invalid(where, `${quote(name)} is not a message`);
  }

  #field(file: FileNode, node: FieldNode, scope: string, oneof: string | null): ProtobufField {
    const { name, number, options } = node;
    const where = nameIn(scope, name);
    let { label, mapKey } = node;
    let type = this.#type(node.type, scope, where);
    const entry = typeof type === "string" || label !== "repeated" ? undefined : this.mapEntries.get(type.fullName);
    if (entry !== undefined && typeof type !== "string") {
      const typeOf = (position: number): string => entry.fields.find((field) => field.number === position)!.type;
      [label, mapKey, type] = [null, typeOf(1), this.#type(typeOf(2), type.fullName, where)];
    }
    if (mapKey !== null && (!isScalar(mapKey) || NOT_MAP_KEYS.includes(mapKey))) {
      invalid(where, `the key of a map must be an integer, bool or string, not ${quote(mapKey)}`);
    }
    const isPackable =
      label === "repeated" && (typeof type === "string" ? type !== "string" && type !== "bytes" : type.kind === "enum");
    const packed = isPackable && (optionText(options, "packed") ?? String(file.syntax === "proto3")) === "true";
    const jsonName = optionText(options, "json_name") ?? defaultJsonName(name);
    return {
      name,
      jsonName,
      number,
      label,
      type,
      mapKey: mapKey as ScalarType | null,
      oneof,
      packed,
      isGroup: node.group !== null,
      options,
    };
  }
}

/** `a.b`, `a`, and the root. */
function scopesFrom(scope: string): string[] {
  const scopes = [scope];
  for (let outer = scope; outer !== ""; scopes.push(outer)) outer = outer.slice(0, Math.max(outer.lastIndexOf("."), 0));
  return scopes;
}

function checkMessage(message: MessageNode, fullName: string): void {
  const names = new Set([...allMessages(message), ...message.enums].map(({ name }) => name));
  const numbers = new Map<number, string>();
  for (const { name, number } of allFields(message)) {
    const where = `${fullName}.${name}`;
    if (names.has(name)) invalid(where, "the name is defined twice");
    if (numbers.has(number))
      invalid(where, `the number ${number} is also that of the field ${quote(numbers.get(number)!)}`);
    names.add(name);
    numbers.set(number, name);
  }
  for (const { name, fields } of message.oneofs)
    if (fields.length === 0) invalid(`${fullName}.${name}`, "the oneof has no fields");
}

function checkEnum({ values }: EnumNode, fullName: string): void {
  if (values.length === 0) invalid(fullName, "the enum has no values");
  const names = new Set<string>();
  for (const { name } of values) {
    if (names.has(name)) invalid(`${fullName}.${name}`, "the name is defined twice");
    names.add(name);
  }
}
