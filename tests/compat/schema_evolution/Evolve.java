import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.fluss.client.Connection;
import org.apache.fluss.client.ConnectionFactory;
import org.apache.fluss.client.table.Table;
import org.apache.fluss.client.table.scanner.Scan;
import org.apache.fluss.client.table.scanner.ScanRecord;
import org.apache.fluss.client.table.scanner.batch.BatchScanner;
import org.apache.fluss.client.table.scanner.log.LogScanner;
import org.apache.fluss.config.Configuration;
import org.apache.fluss.metadata.TableBucket;
import org.apache.fluss.metadata.TableChange;
import org.apache.fluss.metadata.TablePath;
import org.apache.fluss.row.GenericRow;
import org.apache.fluss.row.InternalRow;
import org.apache.fluss.types.DataTypeRoot;
import org.apache.fluss.types.DataTypes;
import org.apache.fluss.types.RowType;
import org.apache.fluss.utils.CloseableIterator;

/** Evolve BOOTSTRAP: like evolve.py, without `batches`, and with `alter HANDLE add|rename|drop|widen|nullable NAME...`. */
public final class Evolve {
    private static final int LIMIT_S = 20;

    private record Handle(Connection connection, Table table) {}

    private static final Map<String, Handle> HANDLES = new HashMap<>();

    public static void main(String[] arguments) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            List<String> words = List.of(line.split(" "));
            try {
                System.out.println(run(arguments[0], words.get(0), words.get(1), words.subList(2, words.size())));
            } catch (Exception failure) {
                StringJoiner causes = new StringJoiner(" < ", "error ", "");
                for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
                    causes.add(cause.toString().replace('\n', ' '));
                }
                System.out.println(causes);
            }
        }
        System.exit(0);
    }

    private static String run(String bootstrap, String command, String name, List<String> words) throws Exception {
        if (command.equals("open")) {
            return open(bootstrap, name, words.get(0));
        }
        Table table = HANDLES.get(name).table;
        switch (command) {
            case "alter":
                HANDLES.get(name).connection.getAdmin()
                        .alterTable(table.getTableInfo().getTablePath(), List.of(change(words)), false).get();
                return "ok";
            case "write":
                write(table, words);
                return "ok";
            case "lookup":
                GenericRow key = GenericRow.of(Integer.parseInt(words.get(0)));
                InternalRow row = table.newLookup().createLookuper().lookup(key).get(LIMIT_S, TimeUnit.SECONDS).getSingletonRow();
                return render(row, table.getTableInfo().getRowType());
            default:
                return read(table, command, Integer.parseInt(words.get(0)), words.subList(1, words.size()));
        }
    }

    private static String open(String bootstrap, String name, String table) {
        Configuration configuration = new Configuration();
        configuration.setString("bootstrap.servers", bootstrap);
        configuration.setString("client.writer.buffer.memory-size", "8mb");
        configuration.setString("client.writer.batch-timeout", "1ms");
        // Client 1.0.0 frees INDEXED and COMPACTED rows in the poll that drains a response: docs/reference/compat.md.
        configuration.setString("client.scanner.log.max-poll-records", "1");
        Connection connection = ConnectionFactory.createConnection(configuration);
        Handle replaced = HANDLES.put(name, new Handle(connection, connection.getTable(TablePath.of("fluss", table))));
        if (replaced != null) {
            new Thread(() -> close(replaced.connection)).start(); // closing takes seconds
        }
        return "ok";
    }

    private static void close(Connection connection) {
        try {
            connection.close();
        } catch (Exception failure) {
            failure.printStackTrace();
        }
    }

    private static TableChange change(List<String> words) {
        String column = words.get(1);
        return switch (words.get(0)) {
            case "add" -> TableChange.addColumn(column, DataTypes.INT(), null, TableChange.ColumnPosition.last());
            case "rename" -> TableChange.renameColumn(column, words.get(2));
            case "drop" -> TableChange.dropColumn(column);
            case "widen" -> TableChange.modifyColumn(column, DataTypes.BIGINT(), null, TableChange.ColumnPosition.last());
            default -> TableChange.modifyColumn(column, DataTypes.INT(), null, null);
        };
    }

    private static void write(Table table, List<String> words) throws Exception {
        RowType type = table.getTableInfo().getRowType();
        GenericRow row = new GenericRow(words.size());
        for (int i = 0; i < words.size(); i++) {
            long value = Long.parseLong(words.get(i));
            row.setField(i, type.getTypeAt(i).getTypeRoot() == DataTypeRoot.BIGINT ? (Object) value : (Object) (int) value);
        }
        boolean keyed = table.getTableInfo().hasPrimaryKey();
        (keyed ? table.newUpsert().createWriter().upsert(row) : table.newAppend().createWriter().append(row))
                .get(LIMIT_S, TimeUnit.SECONDS);
    }

    private static String read(Table table, String command, int count, List<String> columns) throws Exception {
        RowType all = table.getTableInfo().getRowType();
        RowType type = columns.isEmpty() ? all : all.project(columns);
        Scan scan = columns.isEmpty() ? table.newScan() : table.newScan().project(columns);
        List<String> rows = new ArrayList<>();
        if (command.equals("limit")) {
            try (BatchScanner scanner = scan.limit(count).createBatchScanner(new TableBucket(table.getTableInfo().getTableId(), 0))) {
                for (CloseableIterator<InternalRow> batch; (batch = scanner.pollBatch(Duration.ofSeconds(LIMIT_S))) != null; ) {
                    batch.forEachRemaining(row -> rows.add(render(row, type)));
                }
            }
            return String.join(";", rows);
        }
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(LIMIT_S);
        try (LogScanner scanner = scan.createLogScanner()) {
            scanner.subscribeFromBeginning(0);
            while (rows.size() < count) {
                if (System.nanoTime() > deadline) {
                    throw new TimeoutException(rows.size() + " rows");
                }
                for (ScanRecord record : scanner.poll(Duration.ofMillis(100))) {
                    rows.add(render(record.getRow(), type));
                }
            }
        }
        return String.join(";", rows);
    }

    private static String render(InternalRow row, RowType type) {
        StringJoiner line = new StringJoiner(",");
        for (InternalRow.FieldGetter getter : InternalRow.createFieldGetters(type)) {
            Object value = getter.getFieldOrNull(row);
            line.add(value instanceof byte[] bytes ? HexFormat.of().formatHex(bytes) : String.valueOf(value));
        }
        return line.toString();
    }
}
