/** Schema validation of the batches of one Produce request. Only a topic that has it loads the registry. */

import type { RecordScan } from "../../../../base/batch-scanner.ts";
import { DATA } from "../../../../base/scheduler.ts";
import { Slices } from "../../../../base/slices.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { checkUnopened, validateProduceRecords } from "../../../../protocol/records/validate.ts";
import type { SchemaRules } from "../../partition/configs/schema-rules.ts";
import type { Replica } from "../../partition/replica.ts";
import type { RequestContext } from "../handler/api.ts";
import type { Progress, SchemaCheck, SchemaReader, SchemaValidator } from "../handler/schema-registry.ts";
import type { Services } from "../handler/services.ts";

/** Retriable: the batch could be neither accepted nor rejected. Its message goes into the response. */
export class RegistryUnavailable extends KafkaError {
  constructor(cause: KafkaError) {
    super("LEADER_NOT_AVAILABLE", `Schema validation cannot read the schema registry: ${cause.message}`);
  }
}

type Verdict = { readonly scan: RecordScan | null } | { readonly failure: unknown };

export class SchemaChecks {
  readonly #services: Services;
  readonly #context: RequestContext;
  readonly #slices: Slices;
  /** The batch at which the request is. */
  #replica: Replica | undefined;
  #records: Uint8Array | undefined;
  #verdict: Verdict | null = null;
  #waiting: Promise<void> | null = null;

  constructor(services: Services, context: RequestContext) {
    this.#services = services;
    this.#context = context;
    this.#slices = new Slices(services.clock, "schema validation", DATA);
  }

  /** Checks the batch. False if that takes more than this turn of the event loop: ask again after `pause`. */
  isReady(replica: Replica, rules: SchemaRules, records: Uint8Array): boolean {
    if (this.#verdictOf(replica, records) !== null) return true;
    this.#replica = replica;
    this.#records = records;
    this.#verdict = null;
    const fail = (failure: unknown): void => {
      this.#verdict = { failure: this.#firstFailure(replica, records, failure) };
    };
    try {
      this.#waiting = this.#begin(replica, rules, records)?.catch(fail) ?? null;
    } catch (failure) {
      fail(failure);
    }
    return this.#verdict !== null;
  }

  /** Null unless the request has stopped at a batch that is being checked. */
  pause(): Promise<void> | null {
    return this.#verdict === null ? this.#waiting : null;
  }

  /** Returns what the check found out for the append. @throws why the batch must not be appended */
  passed(replica: Replica, records: Uint8Array): RecordScan | null {
    const verdict = this.#verdictOf(replica, records);
    if (verdict === null) throw new Error("The batch has not been checked against its schemas");
    if ("failure" in verdict) throw verdict.failure;
    return verdict.scan;
  }

  #verdictOf(replica: Replica, records: Uint8Array): Verdict | null {
    return this.#replica === replica && this.#records === records ? this.#verdict : null;
  }

  /** Null if the batch has passed. */
  #begin(replica: Replica, rules: SchemaRules, records: Uint8Array): Promise<void> | null {
    validateProduceRecords(records, this.#context.apiVersion);
    if (!replica.isLeader) throw new KafkaError("NOT_LEADER_OR_FOLLOWER");
    // Nothing is decompressed for a batch that the append would reject unread.
    if (batch.compressionId(records, 0) !== 0 || records.length > replica.rules.maxMessageBytes) {
      checkUnopened(records, replica.rules, { topicPartition: replica.name, origin: "client" });
    }
    const { validator } = this.#services.schemas;
    const mustPause = this.#slices.isOver();
    if (validator?.reader.isLoaded === true && !mustPause) return this.#check(validator, replica, rules, records);
    return this.#load().then(async (opened) => {
      await this.#slices.next();
      await this.#charged(() => this.#check(opened, replica, rules, records));
    });
  }

  async #load(): Promise<SchemaValidator> {
    const validator = await this.#services.schemas.openValidator();
    if (!validator.reader.isLoaded) await catchUp(validator.reader);
    return validator;
  }

  #check(validator: SchemaValidator, replica: Replica, rules: SchemaRules, records: Uint8Array): Promise<void> | null {
    const check = validator.check(replica.topic, rules, records);
    const progress = this.#run(check);
    return progress === "done" ? null : this.#finish(validator.reader, check, progress);
  }

  async #finish(reader: SchemaReader, check: SchemaCheck, first: Progress): Promise<void> {
    for (let progress = first; progress !== "done"; progress = this.#charged(() => this.#run(check))) {
      if (progress === "needs-catch-up") await catchUp(reader);
      await this.#slices.next();
    }
  }

  #run(check: SchemaCheck): Progress {
    let progress: Progress = "done";
    try {
      progress = check.run(this.#slices);
      if (progress === "done") this.#verdict = { scan: check.scan };
      return progress;
    } finally {
      if (progress === "done") check.close();
    }
  }

  /** The request quota measures only up to a request's first wait. */
  #charged<Result>(work: () => Result): Result {
    const { clock } = this.#services;
    const startMs = clock.ticksMs();
    try {
      return work();
    } finally {
      this.#context.usage?.charge(clock.ticksMs() - startMs);
    }
  }

  /** A batch that was corrupted on its way gets CORRUPT_MESSAGE, which producers retry, whatever its records hold. */
  #firstFailure(replica: Replica, records: Uint8Array, failure: unknown): unknown {
    if (!(failure instanceof KafkaError) || failure.error !== "INVALID_RECORD") return failure;
    try {
      checkUnopened(records, replica.rules, { topicPartition: replica.name, origin: "client" });
      return failure;
    } catch (earlier) {
      return earlier;
    }
  }
}

function catchUp(reader: SchemaReader): Promise<void> {
  return reader.catchUp().catch((cause: unknown) => {
    throw cause instanceof KafkaError ? new RegistryUnavailable(cause) : cause;
  });
}
