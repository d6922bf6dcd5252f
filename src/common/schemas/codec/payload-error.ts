/** The errors of the codecs: data that does not match its schema, and a schema that cannot be used. */

const NAME_CHARACTERS_MAX = 80;
const PATH_STEPS_MAX = 12;

/** Users' text in a message, which a response may repeat for many records. */
export function shortened(text: string, charactersMax = NAME_CHARACTERS_MAX): string {
  return text.length > charactersMax ? `${text.slice(0, charactersMax)}…` : text;
}

/** Its message names the field, as in `field lines[2].price: expected a double, found a string`. */
export class PayloadError extends Error {
  readonly reason: string;
  /** Field names, map keys and array indexes, from the outside in. */
  readonly path: (string | number)[];

  constructor(reason: string, path: (string | number)[] = []) {
    super(describe(reason, path));
    this.reason = reason;
    this.path = path;
  }
}

/** The data may match its schema, but is too large or too deep to tell. */
export class PayloadLimitError extends PayloadError {}

/** Whether the data is known not to match. */
export const isMismatch = (cause: unknown): boolean =>
  cause instanceof PayloadError && !(cause instanceof PayloadLimitError);

/** For a `catch` around a nested value: returns the cause, with one more step in its path. */
export function within(cause: unknown, step: string | number): unknown {
  if (cause instanceof PayloadError) {
    cause.path.unshift(step);
    cause.message = describe(cause.reason, cause.path);
  }
  return cause;
}

function describe(reason: string, path: readonly (string | number)[]): string {
  if (path.length === 0) return reason;
  const steps = path.slice(0, PATH_STEPS_MAX).map((step, index) => {
    if (typeof step === "number") return `[${step}]`;
    const name = shortened(step);
    return /^[\w$-]+$/.test(name) ? `${index === 0 ? "" : "."}${name}` : `[${JSON.stringify(name)}]`;
  });
  return `field ${steps.join("")}${path.length > PATH_STEPS_MAX ? "…" : ""}: ${reason}`;
}

/** The schema is not registered, or no record can be checked against it. */
export class UnusableSchemaError extends Error {}

/** The rest of a sentence about a key or value. @throws the cause, unless it is the data's or the schema's fault */
export function explain(cause: unknown, schema: string): string {
  if (cause instanceof PayloadError) return `does not match ${schema}: ${cause.message}`;
  if (cause instanceof UnusableSchemaError) return `has ${schema}, which cannot be used: ${cause.message}`;
  throw cause;
}
