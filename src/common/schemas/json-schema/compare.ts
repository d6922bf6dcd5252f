/** Whether a reader's JSON Schema accepts the documents of a writer's, decided keyword by keyword. */
import { ComparisonBudget, type Difference, type NewSide, quote } from "../schema.ts";
import { compareArrays } from "./compare-arrays.ts";
import { compareCombined, compareWithCombined } from "./compare-combined.ts";
import { compareObjects } from "./compare-objects.ts";
import {
  type Comparison,
  changed,
  compareBounds,
  describeRule,
  onlyInReader,
  type ResolvedRule,
  resolved,
} from "./comparison.ts";
import { isMultipleOf } from "./decimal.ts";
import { compilePattern, type Pattern } from "./pattern.ts";
import type { NumberRule, Rule, StringRule, ValuesRule } from "./types.ts";

export function compareJsonSchemas(reader: Rule, writer: Rule, newSide: NewSide, isLenient: boolean): Difference[] {
  return new RuleComparison(newSide, isLenient).compare(reader, writer, "#");
}

class RuleComparison implements Comparison {
  readonly budget = new ComparisonBudget();
  readonly isLenient: boolean;
  readonly #newSide: NewSide;
  readonly #patterns = new Map<string, Pattern>();
  /** A pair that is still being compared counts as compatible, which ends a recursion. */
  readonly #results = new Map<Rule, Map<Rule, Difference[]>>();
  /** The compatible pairs, in order. Those found while a pair was assumed compatible are void if it is not. */
  readonly #assumed: [results: Map<Rule, Difference[]>, writer: Rule][] = [];

  constructor(newSide: NewSide, isLenient: boolean) {
    this.#newSide = newSide;
    this.isLenient = isLenient;
  }

  ifReaderIsNew<T>(then: T, otherwise: T): T {
    return this.#newSide === "reader" ? then : otherwise;
  }

  pattern(source: string): Pattern {
    let pattern = this.#patterns.get(source);
    if (pattern === undefined) {
      pattern = compilePattern(source);
      this.budget.spend(pattern.size);
      this.#patterns.set(source, pattern);
    }
    return pattern;
  }

  compare(readerOrRef: Rule, writerOrRef: Rule, path: string): Difference[] {
    const [reader, writer] = [resolved(readerOrRef), resolved(writerOrRef)];
    const run = (): Difference[] => this.budget.descend(() => this.#compare(reader, writer, path));
    // Only a reference can lead to a pair twice.
    if (reader === readerOrRef && writer === writerOrRef) return run();
    const results = this.#results.get(reader) ?? new Map<Rule, Difference[]>();
    this.#results.set(reader, results);
    const known = results.get(writer);
    if (known !== undefined) return known.slice(0, 1);
    results.set(writer, []);
    const mark = this.#assumed.push([results, writer]) - 1;
    const differences = run();
    if (differences.length > 0) for (const [others, other] of this.#assumed.splice(mark)) others.delete(other);
    results.set(writer, differences);
    return differences;
  }

  #compare(reader: ResolvedRule, writer: ResolvedRule, path: string): Difference[] {
    if (reader.kind === "any" || writer.kind === "nothing") return [];
    if (reader.kind === "combined" && writer.kind === "combined") return compareCombined(this, reader, writer, path);
    if (reader.kind === "combined" || writer.kind === "combined")
      return compareWithCombined(this, reader, writer, path);
    if (reader.kind === "object" && writer.kind === "object") return compareObjects(this, reader, writer, path);
    if (reader.kind === "array" && writer.kind === "array") return compareArrays(this, reader, writer, path);
    if (reader.kind === "string" && writer.kind === "string") return this.#strings(reader, writer, path);
    if (reader.kind === "number" && writer.kind === "number") return this.#numbers(reader, writer, path);
    // Older converters declared a decimal's Base64 text as a number. Connect reads both forms under either type.
    if ([reader, writer].every((rule) => "isConnectBytes" in rule && rule.isConnectBytes)) return [];
    if (reader.kind !== writer.kind) return [this.#typeChanged("TYPE_CHANGED", reader, writer, path)];
    if ("values" in reader && "values" in writer) return this.#values(reader, writer, path);
    if (reader.kind !== "not" || writer.kind !== "not") return [];
    if (this.compare(writer.rule, reader.rule, path).length === 0) return [];
    const problem = `"not" excludes ${this.ifReaderIsNew("values that it allowed", "fewer values than")} before`;
    return [{ code: "NOT_TYPE_EXTENDED", path: `${path}/not`, problem, fix: "Keep its earlier schema" }];
  }

  #typeChanged(code: string, reader: Rule, writer: Rule, path: string): Difference {
    const [read, written] = [describeRule(reader), describeRule(writer)];
    const fix = this.ifReaderIsNew(`Keep ${written}, or allow both with "anyOf"`, `Keep ${read}`);
    return { code, path, problem: changed(this, "the type", read, written), fix };
  }

  #strings(reader: StringRule, writer: StringRule, path: string): Difference[] {
    const differences = compareBounds(this, reader.bounds, writer.bounds, path);
    const [read, written] = [reader.pattern, writer.pattern];
    if (read === undefined || read === written) return differences;
    if (written === undefined)
      return [...differences, onlyInReader(this, "PATTERN_ADDED", path, `the pattern ${quote(read)}`)];
    const problem = changed(this, "the pattern", quote(read), quote(written));
    const fix = this.ifReaderIsNew("Keep the pattern, or remove it", "Keep the pattern");
    return [...differences, { code: "PATTERN_CHANGED", path, problem, fix }];
  }

  #numbers(reader: NumberRule, writer: NumberRule, path: string): Difference[] {
    const differences = compareBounds(this, reader.bounds, writer.bounds, path);
    if (reader.isInteger && !writer.isInteger)
      differences.push(this.#typeChanged("TYPE_NARROWED", reader, writer, path));
    const [read, written] = [reader.multipleOf?.text, writer.multipleOf?.text];
    if (read === undefined) return differences;
    if (written === undefined)
      return [...differences, onlyInReader(this, "MULTIPLE_OF_ADDED", path, `"multipleOf": ${read}`)];
    if (isMultipleOf(written, read)) return differences;
    const code = isMultipleOf(read, written) ? "MULTIPLE_OF_EXPANDED" : "MULTIPLE_OF_CHANGED";
    const fix = this.ifReaderIsNew(`Use a divisor of ${written}`, `Use a multiple of ${read}`);
    return [...differences, { code, path, problem: changed(this, `"multipleOf"`, read, written), fix }];
  }

  #values(reader: ValuesRule, writer: ValuesRule, path: string): Difference[] {
    this.budget.spend(writer.values.size >> 3);
    const missing = [...writer.values].filter((value) => !reader.values.has(value));
    if (missing.length === 0) return [];
    const isSubset = writer.values.size - missing.length === reader.values.size;
    const problem = `"${reader.kind}" ${this.ifReaderIsNew("lost", "gained")} the values ${quote(missing.join(", "))}`;
    const fix = this.ifReaderIsNew("Keep them", "Leave them out");
    return [{ code: isSubset ? "ENUM_ARRAY_NARROWED" : "ENUM_ARRAY_CHANGED", path, problem, fix }];
  }
}
