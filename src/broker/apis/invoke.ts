/**
 * The one way to call an API: request metrics, quotas, authorization, the handler, and the error response where any of
 * them throws. Connections, Envelope and in-process callers differ only in their `Transport`.
 */
import { DiskError, type Logger } from "../../../base/ports.ts";
import { stackOf } from "../../../base/stack.ts";
import { code, errors, KafkaError } from "../../../protocol/errors.ts";
import { RequestUsage } from "../quota/request-usage.ts";
import { type AnyApi, closeConnection, type HandlerResult, noReply, type RequestContext } from "./handler/api.ts";
import type { RequestTimes } from "./handler/request-metrics.ts";
import type { Services } from "./handler/services.ts";
import { authorize } from "./security/access.ts";

/**
 * The measurements of one request. `invoke` creates `usage` and `times`. The transport ends `times`, and throttles the
 * client for `usage.waitMs`.
 */
export interface Meter {
  /** Null where no quota applies. */
  usage: RequestUsage | null;
  /** Null where request metrics are off. */
  times: RequestTimes | null;
}

/** One request of one principal. Its `usage` must read `meter.usage`. */
export interface Call extends RequestContext {
  readonly clientId: string;
  /** Null for the request inside an Envelope, which is measured as the Envelope. */
  readonly meter: Meter | null;
  /** When work on the request began, by the clock of the quotas; null where no quota applies. */
  readonly quotaStartMs: number | null;
  /** Counts toward the produce quota. */
  readonly requestBytes: number;
}

export interface Transport<AnyCall extends Call, Result> {
  /** When the request arrived, by the monotonic clock. Read only where request metrics are on. */
  arrivedMs(): number;
  /** Called with each failure before it becomes an error response. If it throws, no error response is made. */
  failed(api: AnyApi, call: AnyCall, failure: unknown): void;
  respond(api: AnyApi, call: AnyCall, response: HandlerResult<unknown>): Result;
}

/** Returns a promise only where the handler does, and adds no promise of its own: this is on the produce path. */
export function invoke<AnyCall extends Call, Result>(
  services: Services,
  api: AnyApi,
  request: unknown,
  call: AnyCall,
  transport: Transport<AnyCall, Result>,
): Result | Promise<Result> {
  const { meter } = call;
  let result: HandlerResult<unknown> | Promise<HandlerResult<unknown>>;
  try {
    if (meter !== null) {
      meter.times = services.requestMetrics?.begin(api, request, call.apiVersion, transport) ?? null;
      if (call.quotaStartMs !== null) meter.usage = usageOf(services, api, request, call, call.quotaStartMs);
    }
    authorize(services, api.access, request, call, call.listenerKind);
    const topic = api.coordinator?.(request) ?? null;
    const confirmed = topic === null ? null : services.health.coordinators.whenConfirmed(topic);
    result =
      confirmed === null ? api.handle(services, request, call) : handleAfter(confirmed, services, api, request, call);
  } catch (failure) {
    return fail(services, api, request, call, transport, failure);
  }
  if (!(result instanceof Promise)) return finish(services, api, call, transport, result);
  meter?.usage?.suspended();
  meter?.times?.suspended(services.clock.ticksMs());
  return finishLater(services, api, request, call, transport, result);
}

/** The whole response for a request that failed with this error. */
export function errorResponse(
  api: AnyApi,
  request: unknown,
  version: number,
  failure: unknown,
): HandlerResult<unknown> {
  if (!(failure instanceof KafkaError)) {
    const error = failure instanceof DiskError ? "KAFKA_STORAGE_ERROR" : "UNKNOWN_SERVER_ERROR";
    return api.errorResponse(request, code(error), null, version);
  }
  // As Apache's ApiError: the default message of an error code is not sent.
  const message = failure.message === errors[failure.error].message ? null : failure.message;
  return api.errorResponse(request, code(failure.error), message, version);
}

/** Logs unexpected failures. A KafkaError is reported only to the client. */
export function logUnexpected(logger: Logger, { message: { name } }: AnyApi, call: Call, failure: unknown): void {
  if (failure instanceof KafkaError) return;
  if (failure instanceof DiskError) logger.error(`${name} failed: ${failure.message}.`);
  else logger.error(`${name} v${call.apiVersion} of client "${call.clientId}" failed: ${stackOf(failure)}`);
}

async function handleAfter(
  confirmed: Promise<void>,
  services: Services,
  api: AnyApi,
  request: unknown,
  call: Call,
): Promise<HandlerResult<unknown>> {
  await confirmed;
  return api.handle(services, request, call);
}

/** A function of its own, so that a synchronous request allocates no closure scope. */
function finishLater<AnyCall extends Call, Result>(
  services: Services,
  api: AnyApi,
  request: unknown,
  call: AnyCall,
  transport: Transport<AnyCall, Result>,
  result: Promise<HandlerResult<unknown>>,
): Promise<Result> {
  return result.then(
    (response) => finish(services, api, call, transport, response),
    (failure) => fail(services, api, request, call, transport, failure),
  );
}

function fail<AnyCall extends Call, Result>(
  services: Services,
  api: AnyApi,
  request: unknown,
  call: AnyCall,
  transport: Transport<AnyCall, Result>,
  failure: unknown,
): Result {
  transport.failed(api, call, failure);
  return finish(services, api, call, transport, errorResponse(api, request, call.apiVersion, failure));
}

function finish<AnyCall extends Call, Result>(
  services: Services,
  api: AnyApi,
  call: AnyCall,
  transport: Transport<AnyCall, Result>,
  result: HandlerResult<unknown>,
): Result {
  const { meter } = call;
  if (meter === null || result === noReply || result === closeConnection) return transport.respond(api, call, result);
  const response = meter.usage === null ? result : withThrottleTime(result, meter.usage);
  services.requestMetrics?.countResponse(api, response, call.apiVersion);
  return transport.respond(api, call, response);
}

function usageOf({ quotas }: Services, api: AnyApi, request: unknown, call: Call, startMs: number): RequestUsage {
  const isFree = api.isFromNode?.(request, call.apiVersion) === true;
  return new RequestUsage(quotas, call, call.requestBytes, startMs, isFree);
}

/** A few old responses have no field for the throttle time. */
function withThrottleTime(response: unknown, usage: RequestUsage): unknown {
  const { throttleTimeMs } = response as { readonly throttleTimeMs?: number };
  const waitMs = usage.complete(throttleTimeMs ?? 0);
  return throttleTimeMs === undefined || throttleTimeMs === waitMs
    ? response
    : { ...(response as object), throttleTimeMs: waitMs };
}
