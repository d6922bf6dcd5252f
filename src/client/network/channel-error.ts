/** Why a request on a channel got no response. */

export type ChannelFailure =
  /** The connection failed or closed before the response: the peer may have seen the request. */
  | "disconnected"
  /** The connection was refused: the peer has not seen the request. */
  | "refused"
  /** No response in time. */
  | "timeout"
  /** The peer supports no version of the API that this side does. */
  | "unsupportedVersion"
  /** This side closed the channel. */
  | "closed";

/**
 * The steps of setting up a connection, in order. "handshake" is a TLS handshake that did not finish, and "tls" one that
 * either side rejected. In "token", the client gets its token from a provider. "credentials" is an authentication
 * that got no response, and "login" one that either side rejected.
 */
export type SetupStep = "connect" | "handshake" | "tls" | "versions" | "token" | "credentials" | "login";

/** Why a connection was closed under the other requests on it. */
export const REQUEST_TIMED_OUT = "request timed out";

export class ChannelError extends Error {
  override readonly name = "ChannelError";
  readonly failure: ChannelFailure;
  /** False: the peer has certainly not seen the request. */
  readonly sent: boolean;
  /** The step at which the connection setup failed; null if the failure came later. */
  readonly step: SetupStep | null;
  constructor(failure: ChannelFailure, sent: boolean, message: string, step: SetupStep | null = null) {
    super(message);
    this.step = step;
    this.failure = failure;
    this.sent = sent;
  }

  /** This request got no response in time, or another one on its connection. */
  get followsTimeout(): boolean {
    return this.failure === "timeout" || (this.step === null && this.message.endsWith(REQUEST_TIMED_OUT));
  }
}
