import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Kafka's clients in a JVM that stays up, so that no slice includes its startup. Each input line is a command, which prints one line.
 *
 * <pre>
 * create ADDRESS TOPIC PARTITIONS REPLICAS
 * open ADDRESS TOPIC PARTITIONS BATCH_BYTES LINGER_MS [CA_FILE]   writes a record to each partition, and seeks past it
 * produce RECORDS                                                 prints the number of acknowledged records
 * consume RECORDS                                                 prints the number of records read
 * pace RATE RECORDS                                               sends on a schedule while the consumer follows
 * latency                                                         prints the records read since `pace`, and their p50 in ms
 * close
 * </pre>
 */
public class TopicLoad {
    private static final int RECORD_BYTES = 200;
    private static final int LIMIT_MS = 300_000;

    private final byte[] value = new byte[RECORD_BYTES];
    private final List<TopicPartition> partitions = new ArrayList<>();
    private KafkaProducer<byte[], byte[]> producer;
    private KafkaConsumer<byte[], byte[]> consumer;
    private CompletableFuture<long[]> following;
    private int recordsPerBatch;

    public static void main(String[] arguments) throws Exception {
        TopicLoad load = new TopicLoad();
        new Random(1).nextBytes(load.value);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            try {
                System.out.println(load.run(line.split(" ", 7)));
            } catch (Exception error) {
                error.printStackTrace();
                System.out.println("error " + error.getClass().getName());
            }
        }
    }

    private Object run(String[] words) throws Exception {
        switch (words[0]) {
            case "create" -> create(words[1], new NewTopic(words[2], Integer.parseInt(words[3]), Short.parseShort(words[4])));
            case "open" -> open(words);
            case "produce" -> {
                return produce(Integer.parseInt(words[1]), recordsPerBatch);
            }
            case "consume" -> {
                return consume(Integer.parseInt(words[1]), false).length;
            }
            case "pace" -> pace(Integer.parseInt(words[1]), Integer.parseInt(words[2]));
            case "latency" -> {
                long[] nanoseconds = following.get();
                Arrays.sort(nanoseconds);
                return nanoseconds.length + " " + nanoseconds[nanoseconds.length / 2] / 1e6;
            }
            case "close" -> {
                producer.close(Duration.ZERO);
                consumer.close(CloseOptions.timeout(Duration.ZERO));
            }
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        }
        return "ok";
    }

    private static void create(String address, NewTopic topic) throws Exception {
        Map<String, Object> settings =
                Map.of("bootstrap.servers", address, "default.api.timeout.ms", LIMIT_MS, "request.timeout.ms", LIMIT_MS);
        try (Admin admin = Admin.create(settings)) {
            for (int i = 0; i < 600 && admin.describeCluster().nodes().get().size() < topic.replicationFactor(); i++) {
                Thread.sleep(100);
            }
            admin.createTopics(List.of(topic)).all().get();
        }
    }

    private void open(String[] words) {
        Map<String, Object> common = new HashMap<>(Map.of("bootstrap.servers", words[1], "enable.metrics.push", false));
        if (words.length > 6) {
            common.putAll(Map.of("security.protocol", "SSL", "ssl.truststore.type", "PEM", "ssl.truststore.location", words[6],
                    "ssl.cipher.suites", "TLS_AES_128_GCM_SHA256"));
        }
        partitions.clear();
        for (int i = 0; i < Integer.parseInt(words[3]); i++) {
            partitions.add(new TopicPartition(words[2], i));
        }
        // A record has about 10 bytes of overhead.
        recordsPerBatch = Integer.parseInt(words[4]) / (RECORD_BYTES + 12);
        Map<String, Object> writing = new HashMap<>(common);
        writing.putAll(Map.of("acks", "all", "batch.size", words[4], "linger.ms", words[5], "delivery.timeout.ms", LIMIT_MS,
                "max.block.ms", LIMIT_MS));
        producer = new KafkaProducer<>(writing, new ByteArraySerializer(), new ByteArraySerializer());
        if (produce(partitions.size(), 1) != partitions.size()) {
            throw new IllegalStateException("a partition takes no records");
        }
        common.putAll(Map.of("max.poll.records", 10_000, "default.api.timeout.ms", LIMIT_MS));
        consumer = new KafkaConsumer<>(common, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.assign(partitions);
        consumer.endOffsets(partitions).forEach(consumer::seek);
    }

    private ProducerRecord<byte[], byte[]> record(int number, byte[] content) {
        return new ProducerRecord<>(partitions.get(0).topic(), number % partitions.size(), null, content);
    }

    private int produce(int records, int perPartition) {
        AtomicInteger acknowledged = new AtomicInteger();
        for (int i = 0; i < records; i++) {
            producer.send(record(i / perPartition, value), (metadata, error) -> acknowledged.addAndGet(error == null ? 1 : 0));
        }
        producer.flush();
        return acknowledged.get();
    }

    /** Returns an element for each record read. With `timed`, it is the time since the record was due. */
    private long[] consume(int records, boolean timed) {
        long[] nanoseconds = new long[records];
        long end = System.nanoTime() + 60_000_000_000L;
        int count = 0;
        while (count < records && System.nanoTime() < end) {
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                if (count == records || record.value().length != RECORD_BYTES) {
                    throw new IllegalStateException("unexpected record at offset " + record.offset());
                }
                nanoseconds[count++] = timed ? System.nanoTime() - ByteBuffer.wrap(record.value()).getLong() : 0;
            }
        }
        return Arrays.copyOf(nanoseconds, count);
    }

    private void pace(int rate, int records) {
        following = CompletableFuture.supplyAsync(() -> consume(records, true));
        long begin = System.nanoTime();
        for (int i = 0; i < records; i++) {
            long due = begin + (i + 1) * 1_000_000_000L / rate;
            while (System.nanoTime() < due) {
                LockSupport.parkNanos(due - System.nanoTime());
            }
            producer.send(record(i, ByteBuffer.allocate(RECORD_BYTES).putLong(due).array()));
        }
    }
}
