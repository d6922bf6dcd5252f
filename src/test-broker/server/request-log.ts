/** The most recent requests of clients, decoded for the control API when it asks for them. */

import { KafkaError } from "../../../protocol/errors.ts";
import { FetchedRecords } from "../../client/requests/fetched-records.ts";
import type { LoggedRequest } from "../kit/types.ts";
import { decode } from "./records.ts";
import { isFetch, matches, type RequestFacts } from "./request-shape.ts";
import type { Filter } from "./schemas.ts";

const REQUESTS_MAX = 10_000;
const BYTES_MAX = 64 << 20;

interface Entry {
  readonly facts: RequestFacts;
  readonly logged: LoggedRequest;
  readonly bytes: number;
}

export class RequestLog {
  readonly #entries = new Set<Entry>();
  /** Fetches and other requests have a limit each, so that idle consumers do not displace what a test looks for. */
  readonly #fetches = new Set<Entry>();
  readonly #others = new Set<Entry>();
  #bytes = 0;

  /** Copies the request: its byte fields are views of a buffer that is reused. */
  add(facts: RequestFacts, logged: LoggedRequest): void {
    let bytes = 0;
    const request = mapBytes(logged.request, "", (view) => {
      bytes += view.length;
      return new Uint8Array(view);
    });
    const entry = { facts, logged: { ...logged, request: request as LoggedRequest["request"] }, bytes };
    const ofKind = isFetch(facts) ? this.#fetches : this.#others;
    this.#entries.add(entry);
    ofKind.add(entry);
    this.#bytes += bytes;
    if (ofKind.size > REQUESTS_MAX) this.#removeOldest(ofKind);
    while (this.#bytes > BYTES_MAX) this.#removeOldest(this.#entries);
  }

  #removeOldest(entries: ReadonlySet<Entry>): void {
    const oldest = entries.values().next().value as Entry;
    for (const each of [this.#entries, this.#fetches, this.#others]) each.delete(oldest);
    this.#bytes -= oldest.bytes;
  }

  list(filter: Filter): LoggedRequest[] {
    return [...this.#entries]
      .filter(({ facts }) => matches(filter, facts))
      .map(({ logged }) => ({ ...logged, request: mapBytes(logged.request, "", toJson) as LoggedRequest["request"] }));
  }

  clear(): void {
    for (const each of [this.#entries, this.#fetches, this.#others]) each.clear();
    this.#bytes = 0;
  }
}

function mapBytes(value: unknown, key: string, map: (bytes: Uint8Array, key: string) => unknown): unknown {
  if (value instanceof Uint8Array) return map(value, key);
  if (Array.isArray(value)) return value.map((each) => mapBytes(each, key, map));
  if (typeof value === "bigint") return String(value);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, mapBytes(each, name, map)]));
}

/** Records become their keys, values and headers; other bytes, and batches that do not decode, become base64. */
function toJson(bytes: Uint8Array, name: string): unknown {
  if (name === "records") {
    try {
      const batch = { topic: "", partition: 0, fetchOffset: 0, abortedTransactions: null, checkCrcs: true };
      const { records } = decode(new FetchedRecords({ ...batch, records: bytes }), "utf8");
      return records.map(({ timestamp, key, value, headers }) => ({ timestamp, key, value, headers }));
    } catch (failure) {
      if (!(failure instanceof KafkaError)) throw failure;
    }
  }
  return Buffer.from(bytes).toString("base64");
}
