/** What has happened to the connections of one listener since startup, as Kafka's socket-server-metrics. */
import { RecentValues } from "../../../../base/recent-values.ts";

export class ListenerCounts {
  opened = 0;
  closed = 0;
  readonly recentlyOpened = new RecentValues();
  readonly recentlyClosed = new RecentValues();
  /** By SASL, or by a TLS handshake on a listener without SASL. */
  authentications = 0;
  /** Those of clients that cannot re-authenticate (KIP-368). */
  authenticationsWithoutReauth = 0;
  failedAuthentications = 0;
  reauthentications = 0;
  failedReauthentications = 0;
  readonly reauthenticationMs = new RecentValues();
  /** Connections that were closed because they sent a request after their session had expired. */
  expired = 0;

  authenticated(canReauthenticate: boolean): void {
    this.authentications++;
    if (!canReauthenticate) this.authenticationsWithoutReauth++;
  }

  reauthenticated(tookMs: number, nowMs: number): void {
    this.reauthentications++;
    this.reauthenticationMs.record(tookMs, nowMs);
  }
}
