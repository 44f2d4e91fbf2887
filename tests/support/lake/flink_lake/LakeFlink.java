import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.apache.flink.api.common.JobID;
import org.apache.flink.client.program.StreamContextEnvironment;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.execution.DefaultExecutorServiceLoader;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.types.Row;
import org.apache.flink.util.CloseableIterator;

/**
 * A Flink cluster in this process that runs Fluss's tiering job and SQL; tests/support/lake/flink_lake.py drives it.
 *
 * <pre>LakeFlink DIRECTORY PARALLELISM</pre>
 *
 * Each line of stdin is a command with tab-separated arguments. The response is a {@code row} line per row, then {@code ok}
 * or {@code error}.
 */
public final class LakeFlink {
    private static final long TIMEOUT_S = 60;
    private static final String TIERING_JOB = "org.apache.fluss.flink.tiering.FlussLakeTieringEntrypoint";

    private final PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    private final ExecutorService reader = Executors.newCachedThreadPool();
    private final MiniCluster flink;
    private final Configuration client = new Configuration();
    private TableEnvironment session;
    private CloseableIterator<Row> result;
    private JobID tiering;

    private LakeFlink(String directory, String parallelism) throws Exception {
        Configuration settings = new Configuration();
        settings.setString("rest.bind-port", "0");
        for (String key : List.of("rest.address", "rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host")) {
            settings.setString(key, "localhost");
        }
        settings.setString("io.tmp.dirs", directory);
        flink = new MiniCluster(new MiniClusterConfiguration.Builder()
                .setConfiguration(settings).setNumTaskManagers(1).setNumSlotsPerTaskManager(16).build());
        flink.start();
        client.setString("execution.target", "remote");
        client.setString("execution.attached", "true");
        client.setString("rest.address", "localhost");
        client.setString("rest.port", String.valueOf(flink.getRestAddress().get().getPort()));
        client.setString("parallelism.default", parallelism);
    }

    public static void main(String[] args) throws Exception {
        LakeFlink program = new LakeFlink(args[0], args[1]);
        System.setOut(System.err); // the tiering job prints its ID
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            String[] words = line.split("\t");
            try {
                program.run(words[0], Arrays.copyOfRange(words, 1, words.length));
                program.out.println("ok");
            } catch (Throwable error) {
                error.printStackTrace();
                List<String> causes = new ArrayList<>();
                for (Throwable cause = error; cause != null; cause = cause.getCause()) {
                    causes.add(cause.toString().lines().findFirst().orElse(""));
                }
                program.out.println("error\t" + String.join(" < ", causes));
            }
        }
        Runtime.getRuntime().halt(0); // Flink would wait for running jobs
    }

    private void run(String command, String[] arguments) throws Exception {
        switch (command) {
            case "start-tiering" -> startTiering(arguments);
            case "stop-tiering" -> stopTiering();
            case "session" -> {
                Configuration settings = client.clone();
                settings.setString("execution.runtime-mode", arguments[0]);
                settings.setString("restart-strategy.type", "none");
                for (int i = 1; i < arguments.length; i++) {
                    String[] setting = arguments[i].split("=", 2);
                    settings.setString(setting[0], setting[1]);
                }
                session = TableEnvironment.create(settings);
            }
            case "execute" -> result = session.executeSql(arguments[0]).collect();
            case "fetch" -> {
                for (int left = Integer.parseInt(arguments[0]); left > 0 && hasNext(); left--) {
                    print(result.next());
                }
            }
            case "close" -> result.close();
            default -> throw new IllegalArgumentException("unknown command " + command);
        }
    }

    private boolean hasNext() throws Exception {
        return reader.submit(result::hasNext).get(TIMEOUT_S, TimeUnit.SECONDS);
    }

    private void print(Row row) {
        StringBuilder line = new StringBuilder("row\t").append(row.getKind().shortString());
        for (int field = 0; field < row.getArity(); field++) {
            line.append('\t').append(row.getField(field));
        }
        out.println(line);
    }

    /** As `flink run` does: the job's own main method, with this cluster as its environment. */
    private void startTiering(String[] arguments) throws Exception {
        Set<JobID> before = jobs();
        ClassLoader loader = getClass().getClassLoader();
        StreamContextEnvironment.setAsContext(new DefaultExecutorServiceLoader(), client.clone(), loader, false, true);
        try {
            loader.loadClass(TIERING_JOB).getMethod("main", String[].class).invoke(null, (Object) arguments);
        } finally {
            StreamContextEnvironment.unsetAsContext();
        }
        tiering = jobs().stream().filter(job -> !before.contains(job)).findFirst().orElseThrow();
    }

    private void stopTiering() throws Exception {
        if (tiering == null) {
            return;
        }
        JobID job = tiering;
        tiering = null;
        flink.cancelJob(job).get(TIMEOUT_S, TimeUnit.SECONDS);
        flink.requestJobResult(job).get(TIMEOUT_S, TimeUnit.SECONDS);
    }

    private Set<JobID> jobs() throws Exception {
        Set<JobID> ids = new HashSet<>();
        flink.listJobs().get(TIMEOUT_S, TimeUnit.SECONDS).forEach(job -> ids.add(job.getJobId()));
        return ids;
    }
}
