import java.io.File;
import java.io.Serializable;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.sink2.Committer;
import org.apache.flink.api.connector.sink2.Sink;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Usage: FlinkCount ADDRESS SOURCE TARGET DIRECTORY [CHECKPOINT]. Writes each word of SOURCE to TARGET with its count so far.
 * If the file DIRECTORY/halt exists, the process ends between a checkpoint and the commit of its transactions.
 * If DIRECTORY/stop exists, the job stops with a savepoint in DIRECTORY.
 */
public class FlinkCount {
    public static void main(String[] arguments) throws Exception {
        Configuration configuration = Configuration.fromMap(Map.of("parallelism.default", "2",
                "execution.checkpointing.interval", "500 ms", "execution.checkpointing.dir", "file://" + arguments[3],
                "execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION",
                "restart-strategy.type", "none", "rest.bind-address", "localhost", "jobmanager.bind-host", "localhost",
                "taskmanager.bind-host", "localhost"));
        if (arguments.length > 4) {
            configuration.setString("execution.state-recovery.path", arguments[4]);
        }
        KafkaSource<String> source = KafkaSource.<String>builder().setBootstrapServers(arguments[0]).setTopics(arguments[1])
                .setGroupId(arguments[2]).setValueOnlyDeserializer(new SimpleStringSchema()).build();
        KafkaRecordSerializationSchema<Tuple2<String, Long>> records = KafkaRecordSerializationSchema.builder()
                .setTopic(arguments[2])
                .setKeySerializationSchema((Tuple2<String, Long> count) -> count.f0.getBytes())
                .setValueSerializationSchema((Tuple2<String, Long> count) -> count.f1.toString().getBytes()).build();
        Sink<Tuple2<String, Long>> sink = KafkaSink.<Tuple2<String, Long>>builder().setBootstrapServers(arguments[0])
                .setRecordSerializer(records).setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
                .setTransactionalIdPrefix(arguments[2]).build();
        StreamExecutionEnvironment job = StreamExecutionEnvironment.getExecutionEnvironment(configuration);
        job.fromSource(source, WatermarkStrategy.noWatermarks(), "words")
                .map(word -> Tuple2.of(word, 1L)).returns(Types.TUPLE(Types.STRING, Types.LONG))
                .keyBy(count -> count.f0).sum(1)
                .sinkTo(Halting.around(sink, new File(arguments[3], "halt")));
        JobClient running = job.executeAsync();
        CompletableFuture<?> result = running.getJobExecutionResult();
        File stop = new File(arguments[3], "stop");
        while (!stop.delete()) {
            try {
                result.get(50, TimeUnit.MILLISECONDS);
            } catch (TimeoutException stillRuns) {
                // Any other exception is the job's failure.
            }
        }
        running.stopWithSavepoint(false, "file://" + arguments[3], SavepointFormatType.CANONICAL).get();
    }

    /** Passes every call on to the sink, or to its committer. */
    private static final class Halting implements InvocationHandler, Serializable {
        private Object target;
        private File flag;

        @SuppressWarnings("unchecked")
        static <T> T around(T target, File flag) {
            Halting handler = new Halting();
            handler.target = target;
            handler.flag = flag;
            return (T) Proxy.newProxyInstance(Halting.class.getClassLoader(), target.getClass().getInterfaces(), handler);
        }

        @Override
        public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
            if (method.getName().equals("commit") && !((Collection<?>) arguments[0]).isEmpty() && flag.delete()) {
                Runtime.getRuntime().halt(3);
            }
            try {
                Object result = method.invoke(target, arguments);
                return result instanceof Committer ? around(result, flag) : result;
            } catch (InvocationTargetException error) {
                throw error.getCause();
            }
        }
    }
}
