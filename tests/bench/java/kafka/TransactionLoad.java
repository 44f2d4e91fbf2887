import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Usage: TransactionLoad TOPIC PARTITIONS. Each input line is a command, which prints the p50 and p99 of the time to
 * send the records and commit, in milliseconds.
 *
 * <pre>
 * commit ADDRESS PRODUCERS TRANSACTIONS RECORDS   uses the producers of earlier commands again
 * churn ADDRESS PRODUCERS TRANSACTIONS RECORDS    aborts each tenth transaction, and replaces a producer after a hundred
 * </pre>
 */
public class TransactionLoad {
    private static final byte[] VALUE = new byte[200];
    private static final Map<String, KafkaProducer<byte[], byte[]>> PRODUCERS = new ConcurrentHashMap<>();
    private static String topic;
    private static int partitions;

    public static void main(String[] arguments) throws Exception {
        topic = arguments[0];
        partitions = Integer.parseInt(arguments[1]);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" ");
            long[] nanoseconds = new long[Integer.parseInt(words[3])];
            List<CompletableFuture<Void>> running = new ArrayList<>();
            for (int i = 0; i < Integer.parseInt(words[2]); i++) {
                int first = i;
                running.add(CompletableFuture.runAsync(() -> run(words, first, nanoseconds), task -> new Thread(task).start()));
            }
            running.forEach(CompletableFuture::join);
            Arrays.sort(nanoseconds);
            System.out.println(nanoseconds[nanoseconds.length / 2] / 1e6 + " " + nanoseconds[nanoseconds.length / 100 * 99] / 1e6);
        }
    }

    private static KafkaProducer<byte[], byte[]> open(String address) {
        Map<String, Object> settings = Map.of("bootstrap.servers", address, "transactional.id", UUID.randomUUID().toString(),
                "enable.metrics.push", false, "linger.ms", 1000);
        var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        producer.initTransactions();
        return producer;
    }

    private static void run(String[] words, int first, long[] nanoseconds) {
        boolean churn = words[0].equals("churn");
        String name = words[1] + " " + first;
        int count = 0;
        for (int i = first; i < nanoseconds.length; i += Integer.parseInt(words[2])) {
            var producer = PRODUCERS.computeIfAbsent(name, unused -> open(words[1]));
            producer.beginTransaction();
            for (int record = 0; record < Integer.parseInt(words[4]); record++) {
                producer.send(new ProducerRecord<>(topic, (first + record) % partitions, null, VALUE));
            }
            long begin = System.nanoTime();
            // Without this, kafka-clients 4.4.0 on a busy machine may send EndTxn before the records, which fails.
            producer.flush();
            if (churn && ++count % 10 == 0) {
                producer.abortTransaction();
            } else {
                producer.commitTransaction();
            }
            nanoseconds[i] = System.nanoTime() - begin;
            if (churn && count % 100 == 0) {
                PRODUCERS.remove(name).close();
            }
        }
    }
}
