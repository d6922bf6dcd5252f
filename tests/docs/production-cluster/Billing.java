import java.io.FileReader;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes one bill for each order, exactly once. A lost offset would show as a second bill. The argument is a file of client properties. */
public class Billing {
    public static void main(String[] args) throws Exception {
        for (;;) {
            var settings = new Properties();
            settings.load(new FileReader(args[0]));
            settings.put("group.id", "shop.billing");
            settings.put("transactional.id", "shop.billing");
            settings.put("request.timeout.ms", "3000");
            settings.put("socket.connection.setup.timeout.ms", "2000");
            settings.put("session.timeout.ms", "15000");
            settings.put("enable.auto.commit", "false");
            settings.put("auto.offset.reset", "earliest");
            try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
                    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                producer.initTransactions();
                consumer.subscribe(List.of("shop.orders"));
                for (;;) {
                    var orders = consumer.poll(Duration.ofSeconds(1));
                    if (orders.isEmpty()) continue;
                    producer.beginTransaction();
                    for (var order : orders) {
                        producer.send(new ProducerRecord<>("shop.bills", order.partition() + "@" + order.offset() + "=" + order.value()));
                    }
                    producer.sendOffsetsToTransaction(orders.nextOffsets(), consumer.groupMetadata());
                    producer.commitTransaction();
                    System.out.println("committed");
                    Thread.sleep(200);
                }
            } catch (KafkaException failure) {
                System.err.println("Billing starts again: " + failure);
            }
        }
    }
}
