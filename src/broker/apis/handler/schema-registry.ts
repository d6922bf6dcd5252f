/** What a broker needs of the schema registry, which `src/services/registry/` implements. */

import type { RecordScan } from "../../../../base/batch-scanner.ts";
import type { Slices } from "../../../../base/slices.ts";
import type { SchemaReference } from "../../../common/schemas/references.ts";
import type { Dependency, SchemaType } from "../../../common/schemas/schema.ts";
import type { SchemaRules } from "../../partition/configs/schema-rules.ts";

export type { SchemaReference, SchemaType };

/** One version of a subject. A change replaces the object, so it can be the key of a WeakMap. */
export interface SchemaVersion {
  /** With its context, as in `:.staging:orders-value`, unless that is the default one. */
  readonly subject: string;
  readonly version: number;
  /** "." is the default context. Each context has ids of its own. */
  readonly context: string;
  readonly id: number;
  readonly guid: string;
  /** Another registry may have stored a type that Odradek cannot parse. */
  readonly schemaType: SchemaType | (string & {});
  readonly schema: string;
  readonly references: readonly SchemaReference[];
  /** Soft-deleted: its id still resolves. */
  readonly deleted: boolean;
}

/** No method checks ACLs. The lookups are synchronous, and see nothing or a part until `isLoaded`. */
export interface SchemaReader {
  /** The records that `_schemas` had when the reader was opened are applied. True while there is no such topic. */
  readonly isLoaded: boolean;
  /** Grows with every change, for caches of what a lookup returned. */
  readonly generation: number;
  readonly contextNames: readonly string[];
  /**
   * Resolves when every write that was acknowledged before the call is applied here. Concurrent calls share requests.
   * @throws KafkaError (retriable) if `_schemas` has no reachable leader
   */
  catchUp(): Promise<void>;
  /** The first version with this id, preferring one that is not soft-deleted. */
  byId(id: number, context?: string): SchemaVersion | undefined;
  /** In the lower-case form with dashes. */
  byGuid(guid: string): SchemaVersion | undefined;
  /** Every subject and version with this id, including soft-deleted ones. */
  versionsOfId(id: number, context?: string): readonly SchemaVersion[];
  versionsOfGuid(guid: string): readonly SchemaVersion[];
  /** In ascending order, including soft-deleted ones. */
  versionsOf(subject: string): readonly SchemaVersion[];
  /** The highest version that is not soft-deleted. */
  latest(subject: string): SchemaVersion | undefined;
  /** All that it refers to, for `parseSchema`. @throws SchemaError if a reference is missing, or they exceed a limit */
  dependenciesOf(schema: SchemaVersion): Dependency[];
}

/** `Services.schemas`. */
export interface SchemaAccess {
  /** Null until `open` has resolved once. */
  readonly reader: SchemaReader | null;
  /** Loads the registry's code and starts to read `_schemas`, without waiting for its records or creating it. */
  open(): Promise<SchemaReader>;
  /** Null until `openValidator` has resolved once. */
  readonly validator: SchemaValidator | null;
  /** As `open`, and loads the code that checks batches. */
  openValidator(): Promise<SchemaValidator>;
}

/** Why `SchemaCheck.run` returned. After a wait it continues where it stopped. */
export type Progress = "done" | "slice-over" | "needs-catch-up";

/** The check of one produced batch. */
export interface SchemaCheck {
  /** What the append would otherwise walk the records for; null unless they are all ordinary. */
  readonly scan: RecordScan | null;
  /** @throws RecordValidationError, or KafkaError for a malformed batch */
  run(slices: Slices): Progress;
  close(): void;
}

export interface SchemaValidator {
  readonly reader: SchemaReader;
  /** Decompresses the batch. `close` must follow. @throws KafkaError */
  check(topic: string, rules: SchemaRules, batch: Uint8Array): SchemaCheck;
}
