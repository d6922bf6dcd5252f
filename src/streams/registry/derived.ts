/** Caches what a serde derives from its schemas, until any serde learns of another. */
import { Subjects } from "./subjects.ts";

export class Derived<Value> {
  readonly #values = new Map<string, Value>();
  #revision = -1;

  get(key: string, create: () => Value): Value {
    if (this.#revision !== Subjects.revision) this.#values.clear();
    this.#revision = Subjects.revision;
    return this.#values.getOrInsertComputed(key, create);
  }
}
