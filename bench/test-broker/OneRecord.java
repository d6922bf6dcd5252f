import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** `OneRecord BOOTSTRAP TOPIC...` runs the test on each topic, and prints each time in ms. */
public class OneRecord {
    public static void main(String[] args) throws Exception {
        for (int i = 1; i < args.length; i++) {
            long began = System.nanoTime();
            test(args[0], args[i]);
            System.out.println((System.nanoTime() - began) / 1e6);
        }
    }

    static void test(String bootstrap, String topic) throws Exception {
        Map<String, Object> forProducer = Map.of("bootstrap.servers", bootstrap);
        Map<String, Object> forConsumer = Map.of("bootstrap.servers", bootstrap, "group.id", topic, "auto.offset.reset", "earliest");
        try (var producer = new KafkaProducer<>(forProducer, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaConsumer<>(forConsumer, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            producer.send(new ProducerRecord<>(topic, "hello")).get();
            ConsumerRecords<String, String> records = ConsumerRecords.empty();
            while (records.isEmpty()) records = consumer.poll(Duration.ofSeconds(1));
            if (!records.iterator().next().value().equals("hello")) throw new IllegalStateException("Another record was received");
        }
    }
}
