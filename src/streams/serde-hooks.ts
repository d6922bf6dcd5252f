/**
 * What the library asks of its own serdes, beyond the public `Serde`. They are kept under a symbol, so a user's serde
 * may have members of any name, such as `inner`.
 */
import type { Serde } from "./serdes.ts";

export interface SerdeHooks<T> {
  /** Adds itself to the serdes of an application, so that they can use each other's schemas. */
  join?(peers: Set<object>): void;
  /** The serde to use for keys. It is the same object at each call. */
  forKeys?(): Serde<T>;
  /**
   * Of a serde that can read one key from different bytes: the bytes that stand for the key in a topic that
   * the application reads. Null if that topic cannot have the key.
   */
  readonly stableKey?: ((key: T, topic: string) => Uint8Array | null) | undefined;
  /** With `stableKey`: the id of the schema that it tries first for a source topic; -1 if there is none. */
  stableSchemaId?(topic: string): number;
  /** The other bytes that it may have written for this value, at other times. */
  encodings?(value: T, topic: string): Iterable<Uint8Array>;
  /** Of a serde that remembers a registry's schema ids: a new one that knows none. */
  renew?(): Serde<T>;
  /** Of a serde that takes a schema's id from a record's header, if that is put before the bytes. */
  readonly readsSchemaHeader?: boolean;
  /** Of a stand-in for a default serde: the serde that it stands for. */
  readonly actual?: Serde<T>;
  /** Of a serde of windowed keys: that of the key without its window. */
  readonly inner?: Serde<unknown>;
}

/** Registered, because a process can have a second copy of this module, and a serde of that copy. */
const HOOKS = Symbol.for("odradek.serde.hooks");
const NO_HOOKS = {};

export function hooksOf<T>(serde: Serde<T>): SerdeHooks<T> {
  return (serde as { [HOOKS]?: SerdeHooks<T> })[HOOKS] ?? NO_HOOKS;
}

/** Sets the hooks on the serde itself. */
export function withHooks<T>(serde: Serde<T>, hooks: SerdeHooks<T>): Serde<T> {
  return Object.assign(serde, { [HOOKS]: hooks });
}

/** The serde itself, unless it is a stand-in for a default one. */
export const actualSerde = <T>(serde: Serde<T>): Serde<T> => hooksOf(serde).actual ?? serde;

/** The serde of a key without its window. */
export const withoutWindow = (serde: Serde<unknown>): Serde<unknown> => hooksOf(serde).inner ?? serde;
