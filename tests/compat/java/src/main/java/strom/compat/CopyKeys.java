package strom.compat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.fluss.client.Connection;
import org.apache.fluss.client.lookup.Lookuper;
import org.apache.fluss.client.table.Table;
import org.apache.fluss.client.table.scanner.ScanRecord;
import org.apache.fluss.client.table.scanner.log.LogScanner;
import org.apache.fluss.metadata.TablePath;
import org.apache.fluss.row.InternalRow;

/** {@code CopyKeys BOOTSTRAP SOURCE:ROWS:TARGET...}: like tests/process/core/pyfluss_copy_keys.py. */
final class CopyKeys {
    public static void main(String[] args) {
        try {
            Connection connection = new Cluster(args[0]).connect("client.lookup.batch-timeout", "1ms");
            for (int i = 1; i < args.length; i++) {
                String[] job = args[i].split(":");
                Table source = connection.getTable(TablePath.of("fluss", job[0]));
                System.out.println(copy(source, Integer.parseInt(job[1]), connection.getTable(TablePath.of("fluss", job[2]))));
            }
        } catch (Exception e) {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
        Runtime.getRuntime().halt(0);
    }

    private static int copy(Table source, int rows, Table target) throws Exception {
        Lookuper lookuper = target.getTableInfo().hasPrimaryKey() ? target.newLookup().createLookuper() : null;
        List<CompletableFuture<?>> writes = new ArrayList<>();
        int found = 0;
        try (LogScanner scanner = source.newScan().createLogScanner()) {
            scanner.subscribeFromBeginning(0);
            while (writes.size() < rows) {
                for (ScanRecord record : scanner.poll(Duration.ofMillis(100))) {
                    InternalRow row = record.getRow();
                    if (lookuper == null) {
                        writes.add(target.newAppend().createWriter().append(row));
                    } else {
                        found += Case.get(lookuper.lookup(row)).getRowList().size();
                        writes.add(target.newUpsert().createWriter().upsert(row));
                    }
                }
            }
        }
        for (CompletableFuture<?> write : writes) {
            Case.get(write);
        }
        return found;
    }
}
