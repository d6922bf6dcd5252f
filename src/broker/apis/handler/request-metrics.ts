/**
 * Request metrics by API: counts by version, errors and latencies. They are collected only if they can be read, through
 * the metrics listener or the HTTP gateway. As Kafka's RequestMetrics.
 */
import { Histogram } from "../../../../base/histogram.ts";
import { type ErrorName, errorName } from "../../../../protocol/errors.ts";
import type { AddPartitionsToTxnRequest } from "../../../../protocol/generated/add-partitions-to-txn.ts";
import { errorPlaces } from "../../../../protocol/generated/error-places.ts";
import type { AnyApi } from "./api.ts";

/** The metrics of one API, or of one kind of request such as FetchConsumer. */
export class ApiMetrics {
  /** By version. */
  readonly requests: number[] = [];
  /** By error code. */
  readonly errors = new Map<number, number>();
  readonly totalMs = new Histogram();
  /** The time that its connection waited for the scheduler, or for response memory. */
  readonly queueMs = new Histogram();
  /** Until the handler returned or first waited. */
  readonly localMs = new Histogram();
  /** The time that the handler waited. */
  readonly remoteMs = new Histogram();
  /** From the handler's response until the socket accepted it. */
  readonly sendMs = new Histogram();
  readonly throttleMs = new Histogram();

  get namedErrors(): [ErrorName, number][] {
    return Array.from(this.errors, ([code, count]) => [errorName(code), count]);
  }
}

/** The timestamps of one request in flight. */
export class RequestTimes {
  readonly #metrics: readonly ApiMetrics[];
  readonly #version: number;
  readonly #startedMs: number;
  #suspendedMs: number | null = null;
  #respondedMs: number | null = null;

  constructor(metrics: readonly ApiMetrics[], version: number, startedMs: number) {
    this.#metrics = metrics;
    this.#version = version;
    this.#startedMs = startedMs;
  }

  /** The handler has started to wait. */
  suspended(nowMs: number): void {
    this.#suspendedMs = nowMs;
  }

  responded(nowMs: number): void {
    this.#respondedMs = nowMs;
  }

  /** The response was sent, or the connection closed. */
  ended(nowMs: number, throttleMs: number, queuedMs = 0): void {
    const respondedMs = this.#respondedMs ?? nowMs;
    const suspendedMs = this.#suspendedMs ?? respondedMs;
    for (const metrics of this.#metrics) {
      metrics.requests[this.#version] = (metrics.requests[this.#version] ?? 0) + 1;
      metrics.totalMs.record(Math.round(queuedMs + nowMs - this.#startedMs), nowMs);
      metrics.queueMs.record(Math.round(queuedMs), nowMs);
      metrics.localMs.record(Math.round(suspendedMs - this.#startedMs), nowMs);
      metrics.remoteMs.record(Math.round(respondedMs - suspendedMs), nowMs);
      metrics.sendMs.record(Math.round(nowMs - respondedMs), nowMs);
      metrics.throttleMs.record(Math.round(throttleMs), nowMs);
    }
  }
}

export class RequestMetrics {
  /** By Kafka's name for the API or kind of request. */
  readonly byName = new Map<string, ApiMetrics>();
  readonly #known = new Map<string, readonly ApiMetrics[]>();
  #isOn: boolean;

  /** Measuring costs time, so it begins when the metrics can be read: at startup, or at the first HTTP connection. */
  constructor(isOn = true) {
    this.#isOn = isOn;
  }

  turnOn(): void {
    this.#isOn = true;
  }

  begin(api: AnyApi, request: unknown, version: number, arrival: { arrivedMs(): number }): RequestTimes | null {
    if (!this.#isOn) return null;
    const nowMs = arrival.arrivedMs();
    const { name } = api.message;
    if (name === "Fetch") {
      const kind = api.isFromNode?.(request, version) === true ? "FetchFollower" : "FetchConsumer";
      return new RequestTimes(this.#of(kind, name), version, nowMs);
    }
    const isCheck = name === "AddPartitionsToTxn" && onlyVerifies(request as AddPartitionsToTxnRequest, version);
    return new RequestTimes(this.#of(isCheck ? "AddPartitionsToTxnVerification" : name), version, nowMs);
  }

  /** Counts every error code in a response, including NONE. */
  countResponse({ message }: AnyApi, response: unknown, apiVersion: number): void {
    if (!this.#isOn) return;
    const version = Math.max(apiVersion, message.versions[0]); // a removed version is served as the oldest one
    const { errors } = this.#of(message.name)[0] as ApiMetrics;
    for (const { versions, path } of errorPlaces.get(message.key) ?? []) {
      if (version >= versions[0] && version <= versions[1]) countErrors(response as Part, path, 0, errors);
    }
  }

  #of(name: string, all: string | null = null): readonly ApiMetrics[] {
    let known = this.#known.get(name);
    if (known === undefined) {
      const metrics = new ApiMetrics();
      this.byName.set(name, metrics);
      known = all === null ? [metrics] : [metrics, ...this.#of(all)];
      this.#known.set(name, known);
    }
    return known;
  }
}

const onlyVerifies = ({ transactions }: AddPartitionsToTxnRequest, version: number): boolean =>
  version >= 4 && transactions.every(({ verifyOnly }) => verifyOnly);

type Part = Readonly<Record<string, unknown>>;

function countErrors(part: Part, path: readonly string[], depth: number, errors: Map<number, number>): void {
  const name = path[depth];
  if (name === undefined) {
    const errorCode = part.errorCode as number;
    errors.set(errorCode, (errors.get(errorCode) ?? 0) + 1);
    return;
  }
  const parts = part[name] as readonly Part[] | null;
  if (parts !== null) for (const each of parts) countErrors(each, path, depth + 1, errors);
}
