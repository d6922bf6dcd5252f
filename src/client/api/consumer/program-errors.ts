/** Tells a mistake in a handler's code, which a retry repeats, from a network error of the same class. */

const programErrorNames = new Set(["RangeError", "ReferenceError", "SyntaxError", "TypeError"]);
/** Node and some libraries give codes to wrong arguments too, such as ERR_INVALID_URL and UND_ERR_INVALID_ARG. */
const ARGUMENT_CODE = /^ERR_(?!SSL|TLS|HTTP2|SOCKET|STREAM|NETWORK)|INVALID_ARG/;
/** Of the implementations of `fetch`, which the standard makes reject with a TypeError. */
const FETCH_MESSAGE =
  /^(fetch failed|failed to fetch|terminated$|network ?(error|request (failed|timed out))|load failed)/i;

/** The codes of network errors have no common form: ECONNRESET, UND_ERR_SOCKET, CERT_HAS_EXPIRED, ConnectionRefused. */
function isNetworkError({ code, message }: Error & { readonly code?: unknown }): boolean {
  return (typeof code === "string" && !ARGUMENT_CODE.test(code)) || FETCH_MESSAGE.test(message);
}

/** `causes` is the error, its cause, the cause of that, and so on. */
export function isProgramError(causes: readonly Error[]): boolean {
  return programErrorNames.has(causes[0]?.name ?? "") && !causes.some(isNetworkError);
}
