package strom.compat;

import static strom.compat.Keyed.delete;
import static strom.compat.Keyed.put;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.apache.fluss.client.table.Table;
import org.apache.fluss.client.table.scanner.Scan;
import org.apache.fluss.client.table.scanner.batch.BatchScanner;
import org.apache.fluss.metadata.KvFormat;
import org.apache.fluss.metadata.Schema;
import org.apache.fluss.metadata.TableBucket;
import org.apache.fluss.metadata.TableChange;
import org.apache.fluss.types.DataTypes;
import org.apache.fluss.types.RowType;

/** The rows of a primary-key table as they are now: the first ones, or all of them. */
final class KvScans implements Suite {
    @Override
    public String name() {
        return "kv-scans";
    }

    @Override
    public void define(Cases cases) {
        for (KvFormat format : List.of(KvFormat.COMPACTED, KvFormat.INDEXED)) {
            cases.run("D-67-limits-" + format.name().toLowerCase(), c -> limits(c, format));
            cases.run("whole-" + format.name().toLowerCase(), c -> whole(c, format));
        }
        cases.run("limits-after-add-column", c -> afterAddColumn(c, 7));
        cases.run("whole-after-add-column", c -> afterAddColumn(c, 0));
        cases.run("whole-in-small-batches", this::smallBatches);
        cases.run("whole-while-it-changes", this::whileChanging);
        cases.run("whole-of-partitions", this::partitions);
        cases.run("refused", this::refused);
    }

    private static TableBucket bucket(Table table) {
        return new TableBucket(table.getTableInfo().getTableId(), 0);
    }

    /** Limit 0: none, and so all rows of all buckets. */
    private static void scan(Case c, String label, Scan scan, Table table, int limit, RowType type) {
        c.attempt(label, () -> Rows.readBatches(
                limit > 0 ? scan.limit(limit).createBatchScanner(bucket(table)) : scan.createBatchScanner(), type));
    }

    private void limits(Case c, KvFormat format) throws Exception {
        Table table = c.keyed("t", Keyed.table(Keyed.ID_NAME).kvFormat(format));
        RowType type = Keyed.ID_NAME.getRowType();
        scan(c, "empty", table.newScan(), table, 5, type);
        Keyed.upsert(table, Rows.numbered(0, 100));
        Keyed.write(table, put(3, "changed"), delete(4, null));
        for (int limit : new int[] {1, 7}) {
            scan(c, "limit " + limit, table.newScan(), table, limit, type);
        }
        for (int limit : new int[] {99, 1000}) {
            c.attempt("limit " + limit,
                    () -> Rows.readBatches(table.newScan().limit(limit).createBatchScanner(bucket(table)), type).size());
        }
        scan(c, "projected", table.newScan().project(new int[] {1}), table, 7, type.project(new int[] {1}));
    }

    private void whole(Case c, KvFormat format) throws Exception {
        Table table = c.keyed("t", Rows.log(Keyed.ID_NAME, 3).kvFormat(format));
        RowType type = Keyed.ID_NAME.getRowType();
        scan(c, "empty", table.newScan(), table, 0, type);
        Keyed.upsert(table, Rows.numbered(0, 10));
        Keyed.write(table, put(3, null), delete(4, null));
        scan(c, "all", table.newScan(), table, 0, type);
        scan(c, "projected", table.newScan().project(new int[] {1, 0}), table, 0, type.project(new int[] {1, 0}));
        c.attempt("of every bucket", () -> {
            List<Integer> sizes = new ArrayList<>();
            for (int i = 0; i < 3; i++) {
                TableBucket bucket = new TableBucket(table.getTableInfo().getTableId(), i);
                sizes.add(Rows.readBatches(table.newScan().createBatchScanner(bucket), type).size());
            }
            return sizes;
        });
    }

    private void afterAddColumn(Case c, int limit) throws Exception {
        Table old = c.keyed("t", Keyed.table(Keyed.ID_NAME));
        Keyed.upsert(old, Rows.numbered(0, 6));
        Case.get(c.admin().alterTable(old.getTableInfo().getTablePath(),
                List.of(TableChange.addColumn("age", DataTypes.INT(), null, TableChange.ColumnPosition.last())), false));
        Table table = Keyed.reopen(c, old);
        Keyed.write(table, put(2, "new", 7));
        RowType type = table.getTableInfo().getRowType();
        scan(c, "new reader", table.newScan(), table, limit, type);
        scan(c, "new column", table.newScan().project(new int[] {2, 0}), table, limit, type.project(new int[] {2, 0}));
        scan(c, "old reader", old.newScan(), old, limit, old.getTableInfo().getRowType());
    }

    private void smallBatches(Case c) throws Exception {
        Table writer = c.keyed("t", Rows.log(Keyed.ID_NAME, 2));
        Keyed.upsert(writer, Rows.numbered(0, 2000));
        Table table = c.closing(c.connect("client.scanner.kv.fetch.max-bytes", "1kb").getTable(writer.getTableInfo().getTablePath()));
        c.attempt("different rows",
                () -> new TreeSet<>(Rows.readBatches(table.newScan().createBatchScanner(), Keyed.ID_NAME.getRowType())).size());
    }

    /** A scan shows one moment: what is written after its first batch is not in it. */
    private void whileChanging(Case c) throws Exception {
        Table writer = c.keyed("t", Keyed.table(Keyed.ID_NAME));
        Keyed.upsert(writer, Rows.numbered(0, 1000));
        Table table = c.closing(c.connect("client.scanner.kv.fetch.max-bytes", "1kb").getTable(writer.getTableInfo().getTablePath()));
        c.attempt("rows", () -> {
            BatchScanner scanner = table.newScan().createBatchScanner(bucket(table));
            List<String> rows = new ArrayList<>(Rows.readBatch(scanner, Keyed.ID_NAME.getRowType()));
            boolean begun = !rows.isEmpty() && rows.size() < 1000;
            Keyed.write(writer, put(999, "changed"), put(1000, "new"), delete(998, null));
            rows.addAll(Rows.readBatches(scanner, Keyed.ID_NAME.getRowType()));
            return rows.size() + " begun " + begun + " as before " + rows.contains("(999, 'row-999')") + " " + rows.contains("(998, 'row-998')");
        });
    }

    private void partitions(Case c) throws Exception {
        Schema schema =
                Schema.newBuilder().column("id", DataTypes.INT()).column("day", DataTypes.STRING()).primaryKey("id", "day").build();
        Table table = c.table("t", Rows.log(schema, 2).partitionedBy("day").build());
        Keyed.write(table, put(1, "mon"), put(2, "mon"), put(1, "tue"));
        // A new partition's other bucket may still be opening. Lookups wait for that, and scans do not.
        for (String day : List.of("mon", "tue")) {
            Keyed.find(table.newLookup().createLookuper(), schema.getRowType(),
                    IntStream.range(0, 16).mapToObj(id -> Rows.row(id, day)).toList());
        }
        scan(c, "all", table.newScan(), table, 0, schema.getRowType());
        c.attempt("limit over all", () -> Rows.readBatches(table.newScan().limit(2).createBatchScanner(), schema.getRowType()).size());
    }

    private void refused(Case c) throws Exception {
        Table table = c.keyed("t", Keyed.table(Keyed.ID_NAME));
        RowType type = Keyed.ID_NAME.getRowType();
        Keyed.write(table, put(1, "a"));
        TableBucket none = new TableBucket(table.getTableInfo().getTableId(), 7);
        c.attempt("no such bucket", () -> Rows.readBatches(table.newScan().createBatchScanner(none), type));
        c.attempt("unknown column", () -> table.newScan().project(List.of("nope")).createBatchScanner());
        c.attempt("log scanner with a limit", () -> table.newScan().limit(1).createLogScanner());
        Table log = c.table("log", Rows.log(Rows.ID_NAME, 1).build());
        c.attempt("a whole log table", () -> log.newScan().createBatchScanner());
    }
}
