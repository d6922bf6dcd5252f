/**
 * `default.key.serde` and `default.value.serde`. A topology is built before its settings are known, so its nodes get a
 * stand-in, which takes the methods of the real serde when an application or a test driver is created.
 */
import { StreamsError } from "./errors.ts";
import { isSerde } from "./options.ts";
import { actualSerde, hooksOf, withHooks } from "./serde-hooks.ts";
import { forKeys, type Serde, type SerdePair, Serdes, stringSerde } from "./serdes.ts";

const METHODS = ["serialize", "deserialize", "open", "load", "partitionKey"] as const;
const JAVA_CLASS =
  /^(?:org\.apache\.kafka\.common\.serialization\.Serdes\$)?(String|Long|Integer|Double|ByteArray)(?:Serde)?$/;

export class DefaultSerdes implements SerdePair {
  readonly keySerde: Serde<unknown> = withHooks<unknown>({ ...stringSerde }, { actual: stringSerde });
  readonly valueSerde: Serde<unknown> = withHooks<unknown>({ ...stringSerde }, { actual: stringSerde });
  #isBound = false;

  /** @throws StreamsError if the topology is in use with other defaults */
  bind({ keySerde, valueSerde }: SerdePair): void {
    const isSame = actualSerde(this.keySerde) === forKeys(keySerde) && actualSerde(this.valueSerde) === valueSerde;
    if (this.#isBound && !isSame) {
      throw new StreamsError("This topology has been used with other default serdes; build it again for these.");
    }
    this.#isBound = true;
    if (isSame) return;
    standIn(this.keySerde, forKeys(keySerde));
    standIn(this.valueSerde, valueSerde);
  }
}

function standIn(target: Serde<unknown>, actual: Serde<unknown>): void {
  const methods = METHODS.map((name) => [name, actual[name]?.bind(actual)]);
  // The stand-in of the keys is one already, and that of the values is never asked for one.
  const { forKeys: _forKeys, ...hooks } = hooksOf(actual);
  withHooks(Object.assign(target, Object.fromEntries(methods)), { ...hooks, actual });
}

/** The setting is a serde, or the name of one of Java's built-in classes. @throws StreamsError */
export function serdeOfSetting(name: string, setting: unknown = stringSerde): Serde<unknown> {
  if (isSerde(setting)) return setting as Serde<unknown>;
  const kind = typeof setting === "string" ? JAVA_CLASS.exec(setting)?.[1] : undefined;
  if (kind !== undefined) return Serdes[kind as "String"]();
  throw new StreamsError(
    `The setting ${name} must be a serde, such as Serdes.Json(), or Java's class for String, Long, Integer, Double or ByteArray.`,
  );
}
