/** Tells a TLS handshake that the peer broke off from one that failed on its content. */

/** The peer closed the connection during the handshake, as a TCP health check or a killed server does. */
export const isHangUp = (reason: string): boolean => /disconnected before|socket hang up|ECONNRESET/.test(reason);
