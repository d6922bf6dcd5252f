/** Avro's schema resolution as a check: whether a reader's schema can read all that a writer's schema can write. */
import { ComparisonBudget, type Difference, type NewSide, quote } from "../schema.ts";
import { describeAvro } from "./print.ts";
import {
  type AvroEnum,
  type AvroField,
  type AvroNamed,
  type AvroRecord,
  type AvroType,
  type AvroUnion,
  isNamed,
} from "./types.ts";

/** A writer's type, and the other types that can read it. */
export const PROMOTIONS: Readonly<Partial<Record<AvroType["kind"], readonly AvroType["kind"][]>>> = {
  int: ["long", "float", "double"],
  long: ["float", "double"],
  float: ["double"],
  string: ["bytes"],
  bytes: ["string"],
};

export function compareAvro(reader: AvroType, writer: AvroType, newSide: NewSide): Difference[] {
  const newRoot = newSide === "reader" ? reader : writer;
  return new AvroComparison(newSide).compare(reader, writer, isNamed(newRoot) ? newRoot.name : "value");
}

export function namesMatch(reader: AvroNamed, writer: AvroNamed): boolean {
  return reader.name === writer.name || reader.aliases.includes(writer.fullName);
}

class AvroComparison {
  readonly #readerIsNew: boolean;
  readonly #budget = new ComparisonBudget();
  /** A pair of records that is still being compared counts as compatible, which ends a recursion. */
  readonly #records = new Map<AvroRecord, Map<AvroRecord, Difference[]>>();

  constructor(newSide: NewSide) {
    this.#readerIsNew = newSide === "reader";
  }

  compare(reader: AvroType, writer: AvroType, path: string): Difference[] {
    return this.#budget.descend(() => {
      if (writer.kind === "union") return this.#fromUnion(reader, writer, path);
      if (reader.kind === "union") return this.#intoUnion(reader, writer, path);
      if (reader.kind === "array" && writer.kind === "array")
        return this.compare(reader.items, writer.items, `${path}[]`);
      if (reader.kind === "map" && writer.kind === "map")
        return this.compare(reader.values, writer.values, `${path}{}`);
      if (reader.kind === writer.kind)
        return isNamed(reader) && isNamed(writer) ? this.#named(reader, writer, path) : [];
      return PROMOTIONS[writer.kind]?.includes(reader.kind) ? [] : [this.#typeMismatch(reader, writer, path)];
    });
  }

  #typeMismatch(reader: AvroType, writer: AvroType, path: string): Difference {
    const [read, written] = [describeAvro(reader), describeAvro(writer)];
    const fix = this.#readerIsNew
      ? `Keep the type ${written}, or use a union of ${written} and ${read}`
      : `Keep the type ${read}, and put ${written} values in a new field`;
    return { code: "TYPE_MISMATCH", path, problem: `${written} cannot be read as ${read}`, fix };
  }

  #fromUnion(reader: AvroType, writer: AvroUnion, path: string): Difference[] {
    const differences = writer.branches.flatMap((branch) => this.compare(reader, branch, path));
    const others = differences.filter((each) => each.code !== "TYPE_MISMATCH" || each.path !== path);
    if (others.length === differences.length) return differences;
    // Keeping the type of one branch would not help.
    const mismatch = this.#typeMismatch(reader, writer, path);
    const fix = `Keep the union ${describeAvro(writer)}, to which you can add branches`;
    return [this.#readerIsNew ? { ...mismatch, fix } : mismatch, ...others];
  }

  #intoUnion(reader: AvroUnion, writer: AvroType, path: string): Difference[] {
    let closest: Difference[] | undefined;
    this.#budget.spend(reader.branches.length >> 4);
    for (const branch of reader.branches) {
      if (isNamed(branch) && !(isNamed(writer) && namesMatch(branch, writer))) continue;
      const differences = this.compare(branch, writer, path);
      if (differences.length === 0) return [];
      if (branch.kind === writer.kind) closest ??= differences;
    }
    const written = describeAvro(writer);
    const problem = `the union ${describeAvro(reader)} has no branch that can read ${written}`;
    const fix = this.#readerIsNew ? `Add ${written} to the union` : `Put ${written} values in a new field`;
    return closest ?? [{ code: "MISSING_UNION_BRANCH", path, problem, fix }];
  }

  #named(reader: AvroNamed, writer: AvroNamed, path: string): Difference[] {
    const [before, after] = this.#readerIsNew ? [writer, reader] : [reader, writer];
    const differences: Difference[] = [];
    if (!namesMatch(reader, writer)) {
      const problem = `the ${reader.kind} ${quote(before.fullName)} was renamed to ${quote(after.fullName)}`;
      const fix = `Keep the name${this.#readerIsNew ? `, or add ${quote(before.fullName)} to its "aliases"` : ""}`;
      differences.push({ code: "NAME_MISMATCH", path, problem, fix });
    }
    if (before.kind === "fixed" && after.kind === "fixed" && before.size !== after.size) {
      const problem = `the size of ${quote(after.fullName)} changed from ${before.size} to ${after.size}`;
      differences.push({ code: "FIXED_SIZE_MISMATCH", path, problem, fix: `Keep the size ${before.size}` });
    }
    if (reader.kind === "enum" && writer.kind === "enum")
      return differences.concat(this.#symbols(reader, writer, path));
    if (reader.kind === "record" && writer.kind === "record")
      return differences.concat(this.#record(reader, writer, path));
    return differences;
  }

  #symbols(reader: AvroEnum, writer: AvroEnum, path: string): Difference[] {
    if (reader.default !== undefined) return [];
    this.#budget.spend((reader.symbols.length + writer.symbols.length) >> 3);
    const known = new Set(reader.symbols);
    const missing = writer.symbols.filter((symbol) => !known.has(symbol));
    if (missing.length === 0) return [];
    const symbols = quote(missing.join(", "));
    const problem = this.#readerIsNew
      ? `the enum ${quote(reader.name)} lost the symbols ${symbols}`
      : `the enum ${quote(reader.name)} gained the symbols ${symbols}, and had no default`;
    const fix = this.#readerIsNew
      ? `Keep them, or give the enum a "default" symbol`
      : `Register a version in which the enum has a "default" symbol before you add symbols`;
    return [{ code: "MISSING_ENUM_SYMBOLS", path, problem, fix }];
  }

  #record(reader: AvroRecord, writer: AvroRecord, path: string): Difference[] {
    const results = this.#records.get(reader) ?? new Map<AvroRecord, Difference[]>();
    this.#records.set(reader, results);
    const known = results.get(writer);
    // One difference keeps the verdict. Repeating all for each use of the record could take exponential space.
    if (known !== undefined) return known.slice(0, 1);
    results.set(writer, []);
    this.#budget.spend(reader.fields.length + writer.fields.length);
    const written = new Map(writer.fields.map((field) => [field.name, field]));
    const differences = reader.fields.flatMap((field) => this.#field(field, written, `${path}.${field.name}`));
    results.set(writer, differences);
    return differences;
  }

  #field(field: AvroField, written: ReadonlyMap<string, AvroField>, path: string): Difference[] {
    // As in Apache Avro, an alias that repeats the name counts as a second match.
    const sources = [field.name, ...field.aliases].flatMap((name) => written.get(name) ?? []);
    if (sources.length === 1) return this.compare(field.type, sources[0]!.type, path);
    if (sources.length > 1) {
      const problem = `the field's name and aliases match several fields: ${quote(sources.map(({ name }) => name).join(", "))}`;
      const fix = this.#readerIsNew ? "Remove the aliases that name existing fields" : "Keep only one of those fields";
      return [{ code: "AMBIGUOUS_FIELD_ALIAS", path, problem, fix }];
    }
    if (field.default !== undefined) return [];
    const problem = this.#readerIsNew
      ? "the field was added without a default"
      : "the field was removed, and had no default";
    const fix = this.#readerIsNew
      ? `Give it a "default", or, if it was renamed, list its old name in "aliases"`
      : `Keep the field, or first register a version that gives it a "default"`;
    return [{ code: "READER_FIELD_MISSING_DEFAULT_VALUE", path, problem, fix }];
  }
}
