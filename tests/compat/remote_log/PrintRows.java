import java.io.BufferedWriter;
import java.io.OutputStreamWriter;
import java.io.Writer;
import java.time.Duration;
import java.util.List;
import java.util.StringJoiner;
import org.apache.fluss.client.Connection;
import org.apache.fluss.client.ConnectionFactory;
import org.apache.fluss.client.admin.OffsetSpec;
import org.apache.fluss.client.table.Table;
import org.apache.fluss.client.table.scanner.Scan;
import org.apache.fluss.client.table.scanner.ScanRecord;
import org.apache.fluss.client.table.scanner.log.LogScanner;
import org.apache.fluss.config.Configuration;
import org.apache.fluss.metadata.TablePath;
import org.apache.fluss.row.InternalRow;
import org.apache.fluss.row.TimestampLtz;
import org.apache.fluss.types.RowType;

/** PrintRows BOOTSTRAP TABLE COUNT SINCE_MS [COLUMN...]: like print_rows.py. */
public final class PrintRows {
    public static void main(String[] arguments) throws Exception {
        Configuration configuration = new Configuration();
        configuration.setString("bootstrap.servers", arguments[0]);
        TablePath path = TablePath.of("fluss", arguments[1]);
        long since = Long.parseLong(arguments[3]);
        List<String> columns = List.of(arguments).subList(4, arguments.length);
        try (Connection connection = ConnectionFactory.createConnection(configuration)) {
            Table table = connection.getTable(path);
            RowType all = table.getTableInfo().getRowType();
            Scan scan = columns.isEmpty() ? table.newScan() : table.newScan().project(columns);
            OffsetSpec start = since == 0 ? new OffsetSpec.EarliestSpec() : new OffsetSpec.TimestampSpec(since);
            try (LogScanner scanner = scan.createLogScanner()) {
                scanner.subscribe(0, connection.getAdmin().listOffsets(path, List.of(0), start).bucketResult(0).get());
                print(scanner, columns.isEmpty() ? all : all.project(columns), Integer.parseInt(arguments[2]));
            }
        }
        System.exit(0);
    }

    private static void print(LogScanner scanner, RowType type, int count) throws Exception {
        InternalRow.FieldGetter[] getters = InternalRow.createFieldGetters(type);
        Writer out = new BufferedWriter(new OutputStreamWriter(System.out));
        for (int remaining = count; remaining > 0; ) {
            for (ScanRecord record : scanner.poll(Duration.ofMillis(200))) {
                StringJoiner line = new StringJoiner(",", "", "\n");
                for (InternalRow.FieldGetter getter : getters) {
                    Object value = getter.getFieldOrNull(record.getRow());
                    line.add(String.valueOf(value instanceof TimestampLtz time ? time.toInstant() : value));
                }
                out.write(line.toString());
                remaining--;
            }
        }
        out.flush();
    }
}
