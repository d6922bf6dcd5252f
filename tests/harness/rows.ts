/** How an output differs from what it must be. The shop and the regression gate both judge by it. */

/** What is wrong, such as "copy of orders, column note", and an example. */
export type Findings = Map<string, string>;
/** Each value is text or null, so that the engines' types do not matter. */
export type Row = Record<string, unknown>;

export function compareRows(findings: Findings, output: string, key: string[], expected: Row[], actual: Row[]): void {
  const keyOf = (row: Row) => key.map((name) => row[name]).join("/");
  const actualRows = new Map(actual.map((row) => [keyOf(row), row]));
  const differences: [what: string, example: string][] = [];
  if (actualRows.size < actual.length) differences.push(["rows", `${actual.length - actualRows.size} repeat a key`]);
  for (const row of expected) {
    const found = actualRows.get(keyOf(row));
    actualRows.delete(keyOf(row));
    if (found === undefined) differences.push(["rows", `${keyOf(row)} is missing`]);
    for (const name of Object.keys(row).filter((each) => found !== undefined && found[each] !== row[each])) {
      differences.push([`column ${name}`, `${keyOf(row)} has ${found?.[name]} for ${row[name]}`]);
    }
  }
  for (const surplus of actualRows.keys()) differences.push(["rows", `${surplus} is not expected`]);
  for (const [what, all] of Map.groupBy(differences, ([each]) => each)) {
    findings.set(`${output}, ${what}`, `${all.length} of ${expected.length} differ; ${all[0]?.[1]}`);
  }
}
