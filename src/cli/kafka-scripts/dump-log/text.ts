/** How dump-log prints fields. */

/** "name: value name: value" */
export function labelled(fields: Readonly<Record<string, unknown>>): string {
  return Object.entries(fields)
    .map(([name, value]) => `${name}: ${value}`)
    .join(" ");
}

export function optionalLong(value: number | null): string {
  return value === null ? "OptionalLong.empty" : `OptionalLong[${value}]`;
}
