/**
 * The settings of Java's producer, consumers and admin client, for the commands, mirrors, Connect and Streams. Most
 * `ssl.*` and `sasl.*` settings are in `securityConfigs`, because the broker has them too.
 */

export const namesIn = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/));

/** The client or its program reads these, and rejects a value that it cannot honour. */
const read = namesIn(`
  acks allow.auto.create.topics auto.commit.interval.ms auto.offset.reset batch.size bootstrap.controllers
  bootstrap.servers buffer.memory check.crcs client.id client.rack compression.gzip.level compression.lz4.level
  compression.type compression.zstd.level config.providers default.api.timeout.ms delivery.timeout.ms
  enable.auto.commit enable.idempotence exclude.internal.topics fetch.max.bytes fetch.max.wait.ms fetch.min.bytes
  group.id group.instance.id group.protocol group.remote.assignor heartbeat.interval.ms interceptor.classes
  isolation.level key.deserializer key.serializer linger.ms max.block.ms max.in.flight.requests.per.connection
  max.partition.fetch.bytes max.poll.interval.ms max.poll.records max.request.size metadata.max.age.ms
  partition.assignment.strategy partitioner.class partitioner.ignore.keys reconnect.backoff.max.ms
  reconnect.backoff.ms request.timeout.ms retries retry.backoff.max.ms retry.backoff.ms sasl.mechanism
  security.protocol session.timeout.ms share.acquire.mode socket.connection.setup.timeout.ms transaction.timeout.ms
  transactional.id value.deserializer value.serializer`);

/** These tune parts of Java's client that ours lacks. Each gives a warning. */
export const settingsWithoutEffect: ReadonlySet<string> = namesIn(`
  auto.include.jmx.reporter bootstrap.resolve.timeout.ms buffer.memory.allocation.strategy client.dns.lookup
  connections.max.idle.ms enable.metrics.push internal.throw.on.fetch.stable.offset.unsupported
  metadata.cluster.check.enable metadata.max.idle.ms metadata.recovery.rebootstrap.trigger.ms
  metadata.recovery.strategy metric.reporters metrics.num.samples metrics.recording.level metrics.sample.window.ms
  partitioner.adaptive.partitioning.enable partitioner.availability.timeout.ms partitioner.rack.aware
  receive.buffer.bytes sasl.oauthbearer.header.urlencode send.buffer.bytes share.acknowledgement.mode
  socket.connection.setup.timeout.max.ms`);

export const clientSettings: ReadonlySet<string> = new Set([...read, ...settingsWithoutEffect]);
