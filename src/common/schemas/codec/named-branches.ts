/** Tells the unions of decoded Avro from its records. */
import type { JsonObject } from "./json-value.ts";

/**
 * The objects, such as `{"shop.Card": {...}}`, with which Avro's plain style names the branch of an ambiguous union.
 * They look like records with one field, but the path of a masking rule passes through them.
 */
export const namedBranches = new WeakSet<JsonObject>();
