import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Usage: Latency.java ADDRESS TOPIC RECORDS BYTES. Sends each record after reading the previous one, and prints the p50 and p99
 * end-to-end latency in milliseconds. Kafka's EndToEndLatency rounds percentiles to whole milliseconds, and includes its warm-up.
 */
public class Latency {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> writing = Map.of("bootstrap.servers", arguments[0], "acks", "all", "linger.ms", 0);
        Map<String, Object> reading = Map.of("bootstrap.servers", arguments[0]);
        TopicPartition partition = new TopicPartition(arguments[1], 0);
        long[] nanoseconds = new long[Integer.parseInt(arguments[2])];
        byte[] value = new byte[Integer.parseInt(arguments[3])];
        try (var producer = new KafkaProducer<>(writing, new ByteArraySerializer(), new ByteArraySerializer());
                var consumer = new KafkaConsumer<>(reading, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seekToEnd(List.of(partition));
            consumer.position(partition);
            // The first half warms up this JVM.
            for (int i = -nanoseconds.length; i < nanoseconds.length; i++) {
                long begin = System.nanoTime();
                producer.send(new ProducerRecord<>(partition.topic(), 0, null, value));
                if (consumer.poll(Duration.ofMinutes(1)).count() != 1) {
                    throw new IllegalStateException("expected one record");
                }
                nanoseconds[Math.max(i, 0)] = System.nanoTime() - begin;
            }
        }
        Arrays.sort(nanoseconds);
        System.out.println(nanoseconds[nanoseconds.length / 2] / 1e6 + " " + nanoseconds[nanoseconds.length * 99 / 100] / 1e6);
    }
}
