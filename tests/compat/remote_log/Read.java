import java.time.Duration;
import java.util.List;
import org.apache.fluss.client.Connection;
import org.apache.fluss.client.ConnectionFactory;
import org.apache.fluss.client.table.scanner.Scan;
import org.apache.fluss.client.table.scanner.ScanRecord;
import org.apache.fluss.client.table.scanner.log.LogScanner;
import org.apache.fluss.config.Configuration;
import org.apache.fluss.metadata.TablePath;
import org.apache.fluss.row.InternalRow;

/** Read BOOTSTRAP TABLE COUNT OFFSET [COLUMN]: like read.py, for a table (k INT, v STRING); COLUMN is v. */
public final class Read {
    public static void main(String[] arguments) throws Exception {
        Configuration configuration = new Configuration();
        configuration.setString("bootstrap.servers", arguments[0]);
        boolean projected = arguments.length > 4;
        try (Connection connection = ConnectionFactory.createConnection(configuration)) {
            Scan scan = connection.getTable(TablePath.of("fluss", arguments[1])).newScan();
            try (LogScanner scanner = (projected ? scan.project(List.of(arguments[4])) : scan).createLogScanner()) {
                scanner.subscribe(0, Long.parseLong(arguments[3]));
                for (int remaining = Integer.parseInt(arguments[2]); remaining > 0; ) {
                    for (ScanRecord record : scanner.poll(Duration.ofMillis(200))) {
                        InternalRow row = record.getRow();
                        String values = projected ? "" + row.getString(0) : row.getInt(0) + " " + row.getString(1);
                        System.out.println(record.logOffset() + " " + values);
                        remaining--;
                    }
                }
            }
        }
        System.exit(0);
    }
}
