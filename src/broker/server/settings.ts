/** The server's configuration. Values are read on each use, so dynamic changes take effect without a restart. */
export interface ServerSettings {
  /** socket.request.max.bytes */
  requestBytesMax(): number;
  /** connections.max.idle.ms */
  idleMsMax(): number;
  /** max.connections, broker-wide or for one listener. */
  connectionsMax(listener?: string): number;
  /** max.connection.creation.rate, broker-wide or for one listener. */
  connectionsPerSecondMax(listener?: string): number;
  /** The connection limit across all listeners, regardless of `max.connections`. It leaves descriptors for files. */
  linksMax(): number;
  /** max.connections.per.ip and its overrides; the host as `InetAddress.getHostAddress` prints it. */
  connectionsPerHostMax(host: string): number;
  /** The memory limit of unfinished requests across all connections (queued.max.request.bytes if set). */
  inputBytesMax(): number;
  /** The memory limit of unsent responses across all connections (odradek.response.memory.bytes). */
  outputBytesMax(): number;
}

/** Kafka's defaults, plus a 512 MiB limit on unfinished requests, which Kafka does not bound by default. */
export const defaultServerSettings: ServerSettings = {
  requestBytesMax: () => 104_857_600,
  idleMsMax: () => 600_000,
  connectionsMax: () => Infinity,
  connectionsPerSecondMax: () => Infinity,
  linksMax: () => Infinity,
  connectionsPerHostMax: () => Infinity,
  inputBytesMax: () => 512 << 20,
  outputBytesMax: () => 256 << 20,
};
