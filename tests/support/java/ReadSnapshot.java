import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.fluss.client.Connection;
import org.apache.fluss.client.ConnectionFactory;
import org.apache.fluss.client.table.Table;
import org.apache.fluss.client.table.scanner.batch.BatchScanner;
import org.apache.fluss.config.Configuration;
import org.apache.fluss.metadata.TableBucket;
import org.apache.fluss.metadata.TablePath;
import org.apache.fluss.row.InternalRow;
import org.apache.fluss.utils.CloseableIterator;

/** ReadSnapshot BOOTSTRAP DATABASE TABLE: prints the latest snapshot of bucket 0 of an (INT, STRING[, BIGINT]) table. */
public final class ReadSnapshot {
    private static final long DEADLINE_MS = 60_000;

    public static void main(String[] arguments) throws Exception {
        Configuration configuration = new Configuration();
        configuration.setString("bootstrap.servers", arguments[0]);
        if (System.getenv("STROM_USER") != null) {
            configuration.setString("client.security.protocol", "SASL");
            configuration.setString("client.security.sasl.mechanism", "PLAIN");
            configuration.setString("client.security.sasl.username", System.getenv("STROM_USER"));
            configuration.setString("client.security.sasl.password", System.getenv("STROM_PASSWORD"));
        }
        TablePath path = TablePath.of(arguments[1], arguments[2]);
        try (Connection connection = ConnectionFactory.createConnection(configuration);
                Table table = connection.getTable(path)) {
            long snapshot = connection.getAdmin().getLatestKvSnapshots(path).get().getSnapshotId(0).getAsLong();
            readWithRetries(table, snapshot).forEach(System.out::println);
        }
        System.exit(0);
    }

    /** The client fetches its token in the background, so its first download may start without one. */
    private static List<String> readWithRetries(Table table, long snapshot) throws Exception {
        long deadline = System.currentTimeMillis() + DEADLINE_MS;
        while (true) {
            try {
                return read(table, snapshot);
            } catch (Exception failure) {
                if (System.currentTimeMillis() > deadline) {
                    throw failure;
                }
                Thread.sleep(200);
            }
        }
    }

    private static List<String> read(Table table, long snapshot) throws Exception {
        List<String> rows = new ArrayList<>();
        TableBucket bucket = new TableBucket(table.getTableInfo().getTableId(), 0);
        try (BatchScanner scanner = table.newScan().createBatchScanner(bucket, snapshot)) {
            CloseableIterator<InternalRow> batch;
            while ((batch = scanner.pollBatch(Duration.ofSeconds(1))) != null) {
                batch.forEachRemaining(row -> rows.add(text(row)));
                batch.close();
            }
        }
        return rows;
    }

    private static String text(InternalRow row) {
        return row.getInt(0) + "=" + row.getString(1) + (row.getFieldCount() > 2 ? " " + row.getLong(2) : "");
    }
}
