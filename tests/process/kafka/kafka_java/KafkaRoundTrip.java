import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Uses kafka-clients on a topic. The arguments are ADDRESS TOPIC and `data`, `session` or `unsupported`. */
public class KafkaRoundTrip {
  // Timestamps are relative to this, because Kafka's retention would delete old ones.
  static final long START = System.currentTimeMillis() - 60_000;
  static String address;
  static TopicPartition partition;

  public static void main(String[] arguments) throws Exception {
    address = arguments[0];
    partition = new TopicPartition(arguments[1], 0);
    if (arguments[2].equals("unsupported")) {
      printRefusals();
      return;
    }
    if (arguments[2].equals("session")) {
      followAllPartitions();
      return;
    }
    int count = 0;
    for (String codec : List.of("none", "gzip", "snappy", "lz4", "zstd")) {
      count = produce(codec, count);
    }
    printRecords();
  }

  static Properties settings(String key, String value) {
    Properties settings = new Properties();
    settings.putAll(Map.of("bootstrap.servers", address, key, value));
    return settings;
  }

  static KafkaProducer<String, String> producer(String key, String value) {
    return new KafkaProducer<>(settings(key, value), new StringSerializer(), new StringSerializer());
  }

  static KafkaConsumer<String, String> consumer(Properties settings) {
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  /** Sends 100 records, numbered from `first`, and returns the next number. */
  static int produce(String codec, int first) throws Exception {
    List<Future<RecordMetadata>> sent = new ArrayList<>();
    try (var producer = producer("compression.type", codec)) {
      for (int n = first; n < first + 100; n++) {
        var record = new ProducerRecord<>(partition.topic(), 0, START + n, "k" + n, "v".repeat(n));
        record.headers().add("codec", codec.getBytes(StandardCharsets.UTF_8));
        sent.add(producer.send(record));
      }
    }
    for (var acknowledgement : sent) {
      acknowledgement.get();
    }
    return first + sent.size();
  }

  /** Prints each record, and then the offset of the first one at timestamp 250. */
  static void printRecords() {
    try (var consumer = consumer(settings("isolation.level", "read_committed"))) {
      consumer.assign(List.of(partition));
      consumer.seekToBeginning(List.of(partition));
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      while (consumer.position(partition) < end) {
        for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1))) {
          String codec = new String(record.headers().lastHeader("codec").value(), StandardCharsets.UTF_8);
          long time = record.timestamp() - START;
          System.out.printf("%d %d %s %d %s%n", record.offset(), time, record.key(), record.value().length(), codec);
        }
      }
      System.out.println(consumer.offsetsForTimes(Map.of(partition, START + 250)).get(partition).offset());
    }
  }

  /** Sends and reads one record at a time, and at last prints the consumer's bytes per fetch in the steady part. */
  static void followAllPartitions() throws Exception {
    String topic = partition.topic();
    try (var producer = producer("linger.ms", "0");
        var consumer = consumer(settings("fetch.max.wait.ms", "50"))) {
      var all = consumer.partitionsFor(topic).stream().map(one -> new TopicPartition(topic, one.partition())).toList();
      consumer.assign(all);
      all.forEach(one -> consumer.seek(one, 0));
      double bytes = 0;
      double requests = 0;
      for (int n = 0; n < 20; n++) {
        producer.send(new ProducerRecord<>(topic, 7 * n, null, "" + n)).get();
        printNext(consumer);
        if (n == 2 || n == 19) {
          bytes = total(consumer, "incoming-byte-total") + total(consumer, "outgoing-byte-total") - bytes;
          requests = total(consumer, "response-total") - requests;
        }
      }
      System.out.println("paused");
      consumer.pause(List.of(partition));
      producer.send(new ProducerRecord<>(topic, 0, null, "21")).get();
      producer.send(new ProducerRecord<>(topic, 1, null, "20")).get();
      printNext(consumer);
      System.out.println("resumed");
      consumer.resume(List.of(partition));
      printNext(consumer);
      System.out.println("rewound");
      consumer.seek(new TopicPartition(topic, 7), 0);
      printNext(consumer);
      System.out.println(bytes / requests);
    }
  }

  static void printNext(KafkaConsumer<String, String> consumer) {
    for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(60))) {
      System.out.printf("%d %d %s%n", record.partition(), record.offset(), record.value());
    }
  }

  static double total(KafkaConsumer<String, String> consumer, String name) {
    return consumer.metrics().entrySet().stream()
        .filter(one -> one.getKey().group().equals("consumer-metrics") && one.getKey().name().equals(name))
        .mapToDouble(one -> (Double) one.getValue().metricValue())
        .sum();
  }

  static void printRefusals() {
    try (var consumer = new KafkaShareConsumer<>(settings("group.id", "g"), new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(partition.topic()));
      consumer.poll(Duration.ofSeconds(60));
    } catch (KafkaException error) {
      System.out.println(error + " " + error.getCause());
    }
  }
}
