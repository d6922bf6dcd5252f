/**
 * Confluent's serializers can put a schema's id into a header, instead of before the key or value. The registry's serde
 * sees only bytes, so the header moves in front of those. It must not be passed on: readers would prefer it to the id
 * of the new bytes.
 */
import { concat } from "./bytes.ts";
import { hooksOf } from "./serde-hooks.ts";
import type { SerdePair } from "./serdes.ts";

type Part = "key" | "value";

interface RawRecord {
  readonly key?: Uint8Array | null | undefined;
  readonly value?: Uint8Array | null | undefined;
  readonly headers?: readonly { readonly key: string; readonly value: Uint8Array | null }[] | undefined;
}

/** Null unless it is the name of such a header, and the serde of that part reads it. */
export function partOfHeader({ keySerde, valueSerde }: SerdePair, name: string): Part | null {
  if (name === "__key_schema_id") return hooksOf(keySerde).readsSchemaHeader === true ? "key" : null;
  return name === "__value_schema_id" && hooksOf(valueSerde).readsSchemaHeader === true ? "value" : null;
}

/** Returns the record itself if it has no such header. The last of a name counts, as in Kafka's clients. */
export function withoutSchemaHeaders<Raw extends RawRecord>(serdes: SerdePair, record: Raw): Raw {
  const { headers } = record;
  if (headers === undefined || headers.length === 0) return record;
  if (headers.every(({ key }) => partOfHeader(serdes, key) === null)) return record;
  const framed = (part: Part): Uint8Array | null => {
    const bytes = record[part] ?? null;
    const prefix = headers.findLast(({ key }) => partOfHeader(serdes, key) === part)?.value ?? null;
    return bytes === null || prefix === null ? bytes : concat(prefix, bytes);
  };
  const others = headers.filter(({ key }) => partOfHeader(serdes, key) === null);
  return { ...record, key: framed("key"), value: framed("value"), headers: others };
}
