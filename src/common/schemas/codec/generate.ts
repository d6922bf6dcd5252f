/**
 * Compiles the function that reads or writes the fields of one record or message. In a loop that all schemas share,
 * each access to a property would be a hash lookup. A schema or a value contributes only integers and `literal`s
 * to the source.
 */

export function generate<Compiled>(scope: Readonly<Record<string, unknown>>, source: string): Compiled {
  return new Function(...Object.keys(scope), `"use strict"; return ${source}`)(...Object.values(scope));
}

export const literal = (name: string): string => JSON.stringify(name);

/** For an object literal, in which only a computed `__proto__` is a property. */
export const literalKey = (name: string): string => (name === "__proto__" ? `[${literal(name)}]` : literal(name));

/** Reads a member of `value`, but not one that every object inherits, such as `constructor`. */
export function memberSource(name: string): string {
  const member = `value[${literal(name)}]`;
  return name in Object.prototype ? `(Object.hasOwn(value, ${literal(name)}) ? ${member} : undefined)` : member;
}
