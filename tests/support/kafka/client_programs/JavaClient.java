import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The scenarios of kafka_programs.py with kafka-clients. */
public class JavaClient {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> writing = new HashMap<>(Map.of("bootstrap.servers", arguments[0]));
        if (arguments.length == 2) {
            write(writing, arguments[1]);
            return;
        }
        Map<String, Object> reading = Map.of("bootstrap.servers", arguments[0], "group.id", arguments[3],
                "group.protocol", System.getenv().getOrDefault("GROUP_PROTOCOL", "classic"), "auto.offset.reset", "earliest",
                "enable.auto.commit", false, "isolation.level", "read_committed", "max.poll.records", 1);
        try (var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(arguments[1]));
            List<ConsumerRecord<String, String>> records = new ArrayList<>();
            while (records.size() < Integer.parseInt(arguments[4])) {
                consumer.poll(Duration.ofSeconds(1)).forEach(records::add);
            }
            var last = records.get(records.size() - 1);
            var offsets = Map.of(new TopicPartition(arguments[1], 0), new OffsetAndMetadata(last.offset() + 1, last.leaderEpoch(), ""));
            if (arguments[2].equals("read")) {
                records.forEach(record -> System.out.println(record.value()));
                consumer.commitSync(offsets);
                return;
            }
            writing.put("transactional.id", arguments[3]);
            try (var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer())) {
                producer.initTransactions();
                for (String prefix : List.of("aborted-", "")) {
                    producer.beginTransaction();
                    records.forEach(record -> producer.send(new ProducerRecord<>(arguments[5], prefix + record.value())));
                    producer.flush();
                    producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
                    if (prefix.isEmpty()) {
                        producer.commitTransaction();
                    } else {
                        producer.abortTransaction();
                    }
                }
            }
        }
    }

    private static void write(Map<String, Object> settings, String topic) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                for (String word : line.split(" ")) {
                    producer.send(new ProducerRecord<>(topic, word)).get();
                }
                System.out.println("ok");
            }
        }
    }
}
