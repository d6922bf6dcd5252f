/** Attaches a value to objects that an application owns. */

class Returning {
  constructor(object: object) {
    // biome-ignore lint/correctness/noConstructorReturn: a subclass then adds its private field to this object.
    return object;
  }
}

export interface HiddenMember<Value> {
  /** Only once for an object. */
  set(object: object, value: Value): void;
  get(object: unknown): Value | undefined;
}

/** A private field is as invisible as an entry of a WeakMap, and costs far less. A copy of the object lacks it. */
export function hiddenMember<Value>(): HiddenMember<Value> {
  class Marked extends Returning {
    readonly #value: Value;

    constructor(object: object, value: Value) {
      super(object);
      this.#value = value;
    }

    static of(object: unknown): Value | undefined {
      return typeof object === "object" && object !== null && #value in object ? object.#value : undefined;
    }
  }
  return { set: (object, value) => void new Marked(object, value), get: Marked.of };
}

/** The full name of a typed Protobuf message, if another message of its file has a field of the same name. */
export const messageNames: HiddenMember<string> = hiddenMember();
