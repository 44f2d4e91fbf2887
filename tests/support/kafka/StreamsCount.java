import java.io.FileReader;
import java.io.IOException;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;

/** Usage: StreamsCount ADDRESS SOURCE TARGET DIRECTORY [PROPERTIES]. Writes each word of SOURCE to TARGET with its count. */
public class StreamsCount {
    public static void main(String[] arguments) throws IOException {
        Properties settings = new Properties();
        if (arguments.length > 4) settings.load(new FileReader(arguments[4]));
        settings.putAll(Map.of("bootstrap.servers", arguments[0], "application.id", arguments[2], "state.dir", arguments[3],
                "processing.guarantee", "exactly_once_v2", "statestore.cache.max.bytes", 0, "session.timeout.ms", 10_000,
                "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class));
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream(arguments[1]).groupBy((key, word) -> word).count().toStream()
                .mapValues(count -> count.toString()).to(arguments[2]);
        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }
}
