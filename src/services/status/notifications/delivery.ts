/** One HTTP request to a secret URL. */
import { messageOf } from "../../../../base/message-of.ts";
import { HttpStatusError, type Net } from "../../../../base/ports.ts";
import { receiverOf, unsupportedReason } from "./receivers.ts";

const TIMEOUT_MS = 10_000;
/** The platform's error codes, and our timeout. Any other text may quote the URL. */
const HARMLESS_REASON = /^(\w+|no response within \d+ ms)$/;

/** These say that the receiver is busy or unreachable. Some receivers respond to a bad body with 500. */
const TEMPORARY_STATUSES = [408, 429, 502, 503, 504];

export interface FailedDelivery {
  readonly reason: string;
  readonly retryAfterMs: number;
  /** The receiver may have objected to this body, and accept another one. */
  readonly isRejection?: boolean;
}

/** A POST of the JSON, or a GET without one. Null if the receiver has accepted it. */
export async function deliver(net: Pick<Net, "ask">, secretUrl: string, json?: object): Promise<FailedDelivery | null> {
  const unsupported = json === undefined ? null : unsupportedReason(secretUrl);
  if (unsupported !== null) return { reason: unsupported, retryAfterMs: 0 };
  try {
    if (net.ask === undefined) throw new Error("NoHttp");
    const url = new URL(secretUrl);
    const login = decodeURIComponent(`${url.username}:${url.password}`.replace(/%(?![\da-f]{2})/gi, "%25"));
    [url.username, url.password] = ["", ""];
    for (const [name, value] of Object.entries((json && receiverOf(secretUrl).query) ?? {}))
      url.searchParams.set(name, value);
    const headers = {
      ...(json && { "content-type": "application/json" }),
      ...(login !== ":" && { authorization: `Basic ${Buffer.from(login).toString("base64")}` }),
    };
    const body = json && { body: JSON.stringify(json) };
    await net.ask({ url: url.href, headers, ...body, timeoutMs: TIMEOUT_MS, answerBytesMax: 0, isStatusOnly: true });
    return null;
  } catch (failure) {
    const text = messageOf(failure);
    if (!(failure instanceof HttpStatusError))
      return { reason: `the request failed${HARMLESS_REASON.test(text) ? ` (${text})` : ""}`, retryAfterMs: 0 };
    const reason = failure.status < 400 ? `${text}, and redirects are not followed` : text;
    const isRejection = failure.status >= 400 && !TEMPORARY_STATUSES.includes(failure.status);
    return { reason, retryAfterMs: failure.retryAfterMs ?? 0, isRejection };
  }
}
