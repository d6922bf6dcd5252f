package suite;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kafka.cluster.Partition;
import kafka.server.ReplicaManager;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.record.internal.FileRecords;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.PartitionRegistration;
import org.apache.kafka.storage.internals.checkpoint.OffsetCheckpointFile;
import org.apache.kafka.storage.internals.log.FetchDataInfo;
import org.apache.kafka.storage.internals.log.LogCleaner;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.LogManager;
import org.apache.kafka.storage.internals.log.LogOffsetMetadata;
import org.apache.kafka.storage.internals.log.LogSegment;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import scala.Option;
import scala.jdk.javaapi.CollectionConverters;
import scala.jdk.javaapi.OptionConverters;

/** What tests ask a broker about its logs and replicas, answered from its directories, metrics and metadata. */
public record LogViews(Node node) {
    public LogManager logManager() {
        return Stub.of(LogManager.class, new Object() {
            Object getLog(TopicPartition partition) {
                return log(partition, false);
            }

            Object getLog(TopicPartition partition, boolean isFuture) {
                return log(partition, isFuture);
            }

            Object cleaner() {
                return Stub.of(LogCleaner.class, new Object() {
                    boolean awaitCleaned(TopicPartition partition, long offset, long timeoutMs) {
                        var file = new File(
                                directory(partition, false).orElseThrow().getParent(), "cleaner-offset-checkpoint");
                        for (long end = System.currentTimeMillis() + timeoutMs;
                                System.currentTimeMillis() < end;
                                Node.pause(100)) {
                            if (checkpointed(file, partition) >= offset) return true;
                        }
                        return false;
                    }
                });
            }

            Object liveLogDirs() {
                return node.config().logDirs().stream()
                        .filter(path -> node.isBrokerRunning() ? isLogDirOnline(path) : new File(path).isDirectory())
                        .map(path -> new File(path).getAbsoluteFile())
                        .toList();
            }

            boolean isLogDirOnline(String path) {
                return new DirectoryFailures(node).isOnline(path);
            }
        });
    }

    public ReplicaManager replicaManager() {
        return Stub.of(ReplicaManager.class, new Object() {
            Object logManager() {
                return LogViews.this.logManager();
            }

            Object metadataCache() {
                return Stub.forwarding(KRaftMetadataCache.class, node::metadata);
            }

            Object getLog(TopicPartition partition) {
                return localLog(partition);
            }

            Option<UnifiedLog> localLog(TopicPartition partition) {
                return OptionConverters.toScala(log(partition, false));
            }

            Object localLogOrException(TopicPartition partition) {
                return localLog(partition).get();
            }

            boolean handleLogDirFailure$default$2() {
                return true;
            }

            void handleLogDirFailure(String path, boolean notifyController) throws IOException {
                new DirectoryFailures(node).fail(path);
            }

            void checkpointHighWatermarks() {
                var failures = new DirectoryFailures(node);
                if (failures.unnoticed().isPresent())
                    failures.awaitCheckpoint(() -> failures.unnoticed().isEmpty());
                else failures.awaitCheckpoint(LogViews.this::areHighWatermarksWritten);
            }

            long getLogEndOffsetLag(TopicPartition partition, long logEndOffset, boolean isFuture) {
                if (isFuture) throw Unsupported.internals("ReplicaManager.getLogEndOffsetLag of a future log");
                return Math.max(0, localLog(partition).get().highWatermark() - logEndOffset);
            }

            Object onlinePartition(TopicPartition partition) {
                boolean isOnline = node.isBrokerRunning()
                        && registration(partition) != null
                        && directory(partition, false).isPresent();
                return isOnline ? Option.apply(partition(partition)) : Option.empty();
            }
        });
    }

    private boolean areHighWatermarksWritten() {
        return node.series("kafka_log_log_logendoffset").stream().allMatch(series -> {
            var partition = new TopicPartition(
                    series.labels().get("topic"),
                    Integer.parseInt(series.labels().get("partition")));
            var log = log(partition, false).orElseThrow();
            return checkpointed(new File(log.parentDir(), "replication-offset-checkpoint"), partition)
                    == log.highWatermark();
        });
    }

    /** -1 if the file does not list the partition. */
    private static long checkpointed(File file, TopicPartition partition) {
        if (!file.exists()) return -1;
        try {
            return new OffsetCheckpointFile(file, null).read().getOrDefault(partition, -1L);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private Partition partition(TopicPartition partition) {
        return Stub.of(Partition.class, new Object() {
            Object leaderLogIfLocal() {
                return registration(partition).leader == node.id
                        ? OptionConverters.toScala(log(partition, false))
                        : Option.empty();
            }

            Object leaderReplicaIdOpt() {
                int leader = registration(partition).leader;
                return Option.apply(leader < 0 ? null : leader);
            }

            int getLeaderEpoch() {
                return registration(partition).leaderEpoch;
            }

            Object inSyncReplicaIds() {
                return CollectionConverters.asScala(Arrays.stream(registration(partition).isr)
                                .boxed()
                                .collect(Collectors.toSet()))
                        .toSet();
            }
        });
    }

    private Optional<UnifiedLog> log(TopicPartition partition, boolean isFuture) {
        return directory(partition, isFuture)
                .map(found -> Stub.of(UnifiedLog.class, new Object() {
                    File dir() {
                        return directory(partition, isFuture).orElse(found);
                    }

                    String parentDir() {
                        return dir().getParent();
                    }

                    Object config() {
                        var requests = new NodeRequests(node);
                        if (requests.arePossible())
                            return new LogConfig(requests.configs(ConfigResource.Type.TOPIC, partition.topic()));
                        return LogConfig.fromProps(
                                node.config().extractLogConfigMap(),
                                node.metadata().topicConfig(partition.topic()));
                    }

                    long logStartOffset() {
                        return gauge("logstartoffset");
                    }

                    long localLogStartOffset() {
                        return Math.max(logStartOffset(), logSegments().get(0).baseOffset());
                    }

                    long logEndOffset() {
                        return gauge("logendoffset");
                    }

                    long highWatermark() {
                        return new NodeRequests(node).highWatermark(partition, logStartOffset());
                    }

                    long size() {
                        return gauge("size");
                    }

                    int numberOfSegments() {
                        return (int) gauge("numlogsegments");
                    }

                    List<LogSegment> logSegments() {
                        return Stream.of(dir().listFiles((parent, name) -> name.endsWith(".log")))
                                .sorted()
                                .map(LogViews::segment)
                                .toList();
                    }

                    /** No request rolls a log, so the broker restarts with an empty segment at the log's end. */
                    Object roll() throws IOException {
                        if (dir().getParentFile().isFile()) {
                            new DirectoryFailures(node).rollInFailedDirectory(partition);
                            return null; // the test expected an exception
                        }
                        var file = new File(dir(), String.format("%020d.log", logEndOffset()));
                        node.stopBroker(Duration.ofMinutes(1));
                        file.createNewFile();
                        node.startBroker();
                        return segment(file);
                    }

                    private long gauge(String name) {
                        return logMetric(name, partition)
                                .orElseThrow(() -> new AssertionError(
                                        "Node " + node.id + " reports no " + name + " for " + partition));
                    }
                }));
    }

    private OptionalLong logMetric(String name, TopicPartition partition) {
        return node.metric(
                "kafka_log_log_" + name,
                Map.of("topic", partition.topic(), "partition", Integer.toString(partition.partition())));
    }

    private static LogSegment segment(File file) {
        return Stub.of(LogSegment.class, new Object() {
            long baseOffset() {
                return Long.parseLong(file.getName().replace(".log", ""));
            }

            int size() {
                return (int) file.length();
            }

            Object read(long startOffset, int maxBytes) throws IOException {
                if (startOffset != baseOffset() || maxBytes < size()) throw Unsupported.internals("LogSegment.read");
                return new FetchDataInfo(new LogOffsetMetadata(startOffset), FileRecords.open(file, false));
            }

            Object log() throws IOException {
                return FileRecords.open(file, false);
            }
        });
    }

    private PartitionRegistration registration(TopicPartition partition) {
        var topic = node.metadata().currentImage().topics().getTopic(partition.topic());
        return topic == null ? null : topic.partitions().get(partition.partition());
    }

    private Optional<File> directory(TopicPartition partition, boolean isFuture) {
        String pattern = Pattern.quote(partition.toString()) + (isFuture ? "\\.\\w+-future" : "");
        return node.config().logDirs().stream()
                .flatMap(path -> Stream.ofNullable(
                        new File(path).getAbsoluteFile().listFiles((parent, name) -> name.matches(pattern))))
                .flatMap(Stream::of)
                .findFirst()
                // The broker keeps a log open until it notices that the directory has failed.
                .or(() -> new DirectoryFailures(node)
                        .unnoticed()
                        .filter(failed ->
                                !isFuture && logMetric("size", partition).isPresent())
                        .map(failed -> new File(failed, partition.toString())));
    }
}
