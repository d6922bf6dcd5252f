/** The type of fields whose declarations in kafkajs differ from what kafkajs returns. */

/** Any value, so that code for the types of kafkajs compiles, and also code for its values. See the field's comment. */
// biome-ignore lint/suspicious/noExplicitAny: no other type is assignable both to and from the two.
export type Unchecked = any;
