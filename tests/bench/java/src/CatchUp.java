package strom.bench;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import org.apache.fluss.client.Connection;
import org.apache.fluss.client.ConnectionFactory;
import org.apache.fluss.client.table.Table;
import org.apache.fluss.client.table.scanner.log.LogScanner;
import org.apache.fluss.config.Configuration;
import org.apache.fluss.metadata.TablePath;

/**
 * Usage: HOST:PORT. For each input line "DATABASE TABLE ROWS", reads the table's only bucket from its start until it has
 * that many rows, and prints their number. The JVM stays up, so that it can be warmed.
 */
public final class CatchUp {
    private static final Duration LIMIT = Duration.ofSeconds(90);

    private CatchUp() {}

    public static void main(String[] args) throws Exception {
        Configuration configuration = new Configuration();
        configuration.setString("bootstrap.servers", args[0]);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        try (Connection connection = ConnectionFactory.createConnection(configuration)) {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                String[] words = line.split(" ");
                System.out.println(read(connection, TablePath.of(words[0], words[1]), Long.parseLong(words[2])));
            }
        } catch (Exception error) {
            // The client's threads would keep the JVM alive.
            error.printStackTrace();
            System.exit(1);
        }
    }

    private static long read(Connection connection, TablePath path, long rows) throws Exception {
        long count = 0;
        long end = System.nanoTime() + LIMIT.toNanos();
        try (Table table = connection.getTable(path); LogScanner scanner = table.newScan().createLogScanner()) {
            scanner.subscribe(0, 0);
            while (count < rows && System.nanoTime() < end) {
                count += scanner.poll(Duration.ofSeconds(1)).count();
            }
        }
        return count;
    }
}
