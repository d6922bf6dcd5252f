/** Tells a TLS handshake that failed on a client's certificate from one in which no client tried to authenticate. */

import { isHangUp } from "../../common/security/tls/hang-up.ts";

/** Not a peer that stayed silent, spoke another protocol, or shares no version or cipher with the listener. */
export function isFailedLogin(reason: string): boolean {
  if (isHangUp(reason) || reason.includes("timed out")) return false;
  return !reason.includes("SSL routines") || /CERTIFICATE|SIGNATURE/.test(reason);
}
