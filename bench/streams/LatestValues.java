import java.util.*;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;

/** The topology of latest-values.mjs. Arguments: bootstrap servers, application id, state directory. */
public class LatestValues {
    static long lastNs, longestNs;

    static void time(String key, String value) {
        long nowNs = System.nanoTime();
        if (lastNs != 0) longestNs = Math.max(longestNs, nowNs - lastNs);
        lastNs = nowNs;
        if (!key.equals("#")) return;
        System.out.println(longestNs / 1e6);
        lastNs = longestNs = 0;
    }

    public static void main(String[] args) throws Exception {
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream(args[1] + "-in").peek(LatestValues::time)
            .groupByKey().reduce((before, value) -> value);
        Properties properties = new Properties();
        properties.put("application.id", args[1]);
        properties.put("bootstrap.servers", args[0]);
        properties.put("state.dir", args[2]);
        properties.put("processing.guarantee", "exactly_once_v2");
        properties.put("default.key.serde", Serdes.StringSerde.class);
        properties.put("default.value.serde", Serdes.StringSerde.class);
        // So that the restart does not wait for the session of the first process.
        properties.put("group.instance.id", "only");
        KafkaStreams streams = new KafkaStreams(builder.build(), properties);
        streams.start();
        System.in.read();
        streams.close();
        System.out.println(0);
        System.in.read();
    }
}
