import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Turns each order into a debit and a credit, exactly once, until its standard input ends. */
public class Transfers {
    public static void main(String[] args) throws Exception {
        Map<String, Object> reading = Map.of("bootstrap.servers", args[0], "group.id", "java", "enable.auto.commit", false,
            "isolation.level", "read_committed", "auto.offset.reset", "earliest");
        Map<String, Object> writing = Map.of("bootstrap.servers", args[0], "transactional.id", "java");
        var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
        var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer());
        new Thread(() -> {
            producer.initTransactions();
            consumer.subscribe(List.of("orders"));
            while (true) {
                var orders = consumer.poll(Duration.ofMillis(100));
                if (orders.isEmpty()) continue;
                producer.beginTransaction();
                for (var order : orders) {
                    producer.send(new ProducerRecord<>("java-debits", order.key(), order.value()));
                    producer.send(new ProducerRecord<>("java-credits", order.key(), order.value()));
                }
                producer.sendOffsetsToTransaction(orders.nextOffsets(), consumer.groupMetadata());
                producer.commitTransaction();
            }
        }).start();
        System.in.readAllBytes();
        System.exit(0);
    }
}
