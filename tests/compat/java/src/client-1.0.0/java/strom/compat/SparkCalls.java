package strom.compat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.apache.fluss.client.initializer.BucketOffsetsRetrieverImpl;
import org.apache.fluss.client.initializer.OffsetsInitializer;
import org.apache.fluss.client.table.Table;
import org.apache.fluss.client.table.scanner.Scan;
import org.apache.fluss.client.table.scanner.ScanRecord;
import org.apache.fluss.client.table.scanner.SortMergeReader;
import org.apache.fluss.client.table.scanner.batch.BatchScanner;
import org.apache.fluss.client.table.scanner.log.LogScanner;
import org.apache.fluss.metadata.DatabaseDescriptor;
import org.apache.fluss.metadata.PartitionInfo;
import org.apache.fluss.metadata.PartitionSpec;
import org.apache.fluss.metadata.Schema;
import org.apache.fluss.metadata.TableBucket;
import org.apache.fluss.metadata.TableChange;
import org.apache.fluss.metadata.TableDescriptor;
import org.apache.fluss.metadata.TableInfo;
import org.apache.fluss.metadata.TablePath;
import org.apache.fluss.predicate.Predicate;
import org.apache.fluss.predicate.PredicateBuilder;
import org.apache.fluss.record.ChangeType;
import org.apache.fluss.record.LogRecord;
import org.apache.fluss.row.BinaryString;
import org.apache.fluss.row.InternalRow;
import org.apache.fluss.row.KeyValueRow;
import org.apache.fluss.row.encode.KeyEncoder;
import org.apache.fluss.types.DataTypes;
import org.apache.fluss.types.RowType;
import org.apache.fluss.utils.CloseableIterator;

/** The calls that Fluss's Spark connector makes on the Java client, without Spark. See docs/internals/client-tests.md for its features. */
final class SparkCalls implements Suite {
    private static final long DEADLINE_MS = 30_000;

    @Override
    public String name() {
        return "spark";
    }

    @Override
    public void define(Cases cases) {
        cases.run("namespaces", this::namespaces);
        cases.run("tables", this::tables);
        cases.run("partitions", this::partitions);
        cases.run("log-batch", this::logBatch);
        cases.run("time-range", this::timeRange);
        cases.run("micro-batches", this::microBatches);
        cases.run("keyed-batch", this::keyedBatch);
    }

    private void namespaces(Case c) throws Exception {
        String name = c.databaseName();
        DatabaseDescriptor descriptor = DatabaseDescriptor.builder().customProperty("owner", "spark").build();
        c.attempt("create", () -> c.admin().createDatabase(name, descriptor, false));
        c.attempt("again", () -> c.admin().createDatabase(name, descriptor, false));
        c.line("listed %s", Case.get(c.admin().listDatabases()).contains(name));
        c.line("properties %s", Case.get(c.admin().getDatabaseInfo(name)).getDatabaseDescriptor().getCustomProperties());
        Case.get(c.admin().createTable(TablePath.of(name, "t"), Rows.log(Rows.ID_NAME, 1).build(), false));
        c.attempt("drop", () -> c.admin().dropDatabase(name, false, false));
        c.attempt("drop cascade", () -> c.admin().dropDatabase(name, false, true));
        c.attempt("load", () -> c.admin().getDatabaseInfo(name));
        c.line("configs %s", Case.get(c.admin().describeClusterConfigs()).stream()
                .filter(entry -> entry.key().equals("max.partition.num")).map(entry -> entry.value()).toList());
    }

    /** A column of each type that a Spark type maps to, and the properties that Spark adds. */
    private void tables(Case c) throws Exception {
        Schema.Builder schema = Schema.newBuilder().fromRowType(RowType.of(
                DataTypes.BIGINT(), DataTypes.BOOLEAN(), DataTypes.TINYINT(), DataTypes.SMALLINT(), DataTypes.INT(),
                DataTypes.FLOAT(), DataTypes.DOUBLE(), DataTypes.DECIMAL(38, 18), DataTypes.BYTES(), DataTypes.CHAR(3),
                DataTypes.STRING(), DataTypes.DATE(), DataTypes.TIMESTAMP_LTZ(6), DataTypes.TIMESTAMP(6),
                DataTypes.ARRAY(DataTypes.INT().copy(false)), DataTypes.MAP(DataTypes.STRING(), DataTypes.INT()),
                DataTypes.ROW(DataTypes.FIELD("x", DataTypes.INT()))));
        TablePath plain = c.create("plain", TableDescriptor.builder().schema(schema.build()).customProperty("owner", "spark").build());
        TableDescriptor keyed = TableDescriptor.builder().schema(schema.primaryKey("f0", "f4").build()).distributedBy(3, "f0")
                .comment("orders").property("table.log.ttl", "1d").build();
        for (TablePath path : List.of(plain, c.create("keyed", keyed))) {
            TableInfo info = Case.get(c.admin().getTableInfo(path));
            c.line("%s key %s, %d buckets by %s, %s", info.getRowType().getChildren(), info.getPrimaryKeys(), info.getNumBuckets(),
                    info.getBucketKeys(), info.getComment());
        }
        c.attempt("again", () -> c.create("keyed", keyed));
        c.attempt("no namespace", () -> c.admin().createTable(TablePath.of("spark_none", "t"), keyed, false));
        c.attempt("alter", () -> c.admin().alterTable(plain, List.of(TableChange.set("team", "data"), TableChange.reset("owner")), false));
        c.line("properties %s", Case.get(c.admin().getTableInfo(plain)).getCustomProperties().toMap());
        c.attempt("drop", () -> c.admin().dropTable(plain, false));
        c.attempt("drop again", () -> c.admin().dropTable(plain, false));
        c.line("tables %s", Case.get(c.admin().listTables(c.database())));
    }

    private void partitions(Case c) throws Exception {
        TablePath path = c.create("t", Rows.log(Schema.newBuilder().fromSchema(Rows.ID_NAME).column("v", DataTypes.INT()).build(), 1)
                .partitionedBy("name", "id").build());
        PartitionSpec first = new PartitionSpec(Map.of("id", "1", "name", "a"));
        c.attempt("add", () -> c.admin().createPartition(path, first, false));
        c.attempt("add", () -> c.admin().createPartition(path, new PartitionSpec(Map.of("id", "-2", "name", "b")), false));
        c.attempt("again", () -> c.admin().createPartition(path, first, false));
        c.attempt("drop", () -> c.admin().dropPartition(path, first, false));
        for (PartitionInfo partition : Case.get(c.admin().listPartitionInfos(path))) {
            c.line("%s", Text.sorted(partition.getPartitionSpec().getSpecMap()));
        }
    }

    /** {@code resolved}: the earliest offsets as numbers, which the connector needs to cut a bucket into several tasks. */
    private static Map<Integer, Long> offsets(Case c, Table table, String partition, OffsetsInitializer initializer, boolean resolved) {
        TableInfo info = table.getTableInfo();
        return new TreeMap<>(initializer.getBucketOffsets(partition, IntStream.range(0, info.getNumBuckets()).boxed().toList(),
                new BucketOffsetsRetrieverImpl(c.admin(), info.getTablePath(), resolved)));
    }

    /** As a Spark task: it ends only when it has seen the record before {@code stop}. The first column is an INT. */
    private static List<Integer> readRange(Scan scan, Long partition, int bucket, long start, long stop) throws Exception {
        List<Integer> ids = new ArrayList<>();
        try (LogScanner scanner = scan.createLogScanner()) {
            if (partition == null) {
                scanner.subscribe(bucket, start);
            } else {
                scanner.subscribe(partition, bucket, start);
            }
            long deadline = System.currentTimeMillis() + DEADLINE_MS;
            for (long next = Math.max(start, 0); next < stop; ) {
                if (System.currentTimeMillis() > deadline) {
                    throw new IllegalStateException("the stop offset was not reached");
                }
                for (ScanRecord record : scanner.poll(Duration.ofMillis(200))) {
                    next = record.logOffset() + 1;
                    if (next <= stop) {
                        ids.add(record.getRow().getInt(0));
                    }
                }
            }
        }
        return ids;
    }

    private void logBatch(Case c) throws Exception {
        Table table = c.tableOfWholeBatches("t", Rows.log(Rows.ID_NAME, 1).build());
        Rows.append(table, Rows.numbered(0, 5));
        Rows.append(table, Rows.numbered(5, 10));
        long start = offsets(c, table, null, OffsetsInitializer.full(), false).get(0);
        long stop = offsets(c, table, null, OffsetsInitializer.latest(), false).get(0);
        c.line("from %d or %s to %d", start, offsets(c, table, null, OffsetsInitializer.full(), true), stop);
        c.line("all %s", readRange(table.newScan().project(new int[] {0, 1}), null, 0, start, stop));
        c.line("one task of several %s", readRange(table.newScan().project(new int[] {0}), null, 0, 3, 6));
        PredicateBuilder b = new PredicateBuilder(table.getTableInfo().getRowType());
        BinaryString text = BinaryString.fromString("row-1");
        Predicate pushed = PredicateBuilder.or(b.equal(0, 1), b.greaterThan(0, 50), b.greaterOrEqual(0, 50), b.lessThan(0, 0),
                b.lessOrEqual(0, -1), b.isNull(0), b.in(0, List.of(1, 2)), b.endsWith(1, text), b.contains(1, text),
                PredicateBuilder.and(b.isNotNull(1), b.startsWith(1, text)));
        c.line("filtered %s", readRange(table.newScan().project(new int[] {0, 1}).filter(pushed), null, 0, start, stop).contains(1));
    }

    private void timeRange(Case c) throws Exception {
        Table table = c.tableOfWholeBatches("t", Rows.log(Rows.ID_NAME, 1).build());
        Rows.append(table, Rows.numbered(0, 3));
        long first = Rows.readAll(table, 3).get(0).timestamp;
        while (System.currentTimeMillis() <= first + 1) {
            Thread.sleep(1);
        }
        Rows.append(table, Rows.numbered(3, 5));
        for (long from : new long[] {0, first, first + 1}) {
            long start = offsets(c, table, null, OffsetsInitializer.timestamp(from), false).get(0);
            c.line("from %d: %s", start, readRange(table.newScan(), null, 0, start, 5));
        }
    }

    private void microBatches(Case c) throws Exception {
        Table table = c.table("t", Rows.log(Rows.ID_NAME, 2, "id").partitionedBy("name").build());
        Map<String, Map<Integer, Long>> done = new TreeMap<>();
        for (String newest : List.of("a", "b")) {
            int base = done.size() * 10;
            Rows.append(table, IntStream.range(0, 6).mapToObj(i -> Rows.row(base + i, i < 3 ? "a" : newest)).toList());
            List<Integer> ids = new ArrayList<>();
            for (PartitionInfo partition : Case.get(c.admin().listPartitionInfos(table.getTableInfo().getTablePath()))) {
                String name = partition.getPartitionName();
                c.raw().awaitServing(table.getTableInfo().getTableId(), partition.getPartitionId(), 2);
                Map<Integer, Long> from = done.getOrDefault(name, offsets(c, table, name, OffsetsInitializer.earliest(), false));
                done.put(name, offsets(c, table, name, OffsetsInitializer.latest(), false));
                for (int bucket = 0; bucket < 2; bucket++) {
                    ids.addAll(readRange(table.newScan(), partition.getPartitionId(), bucket, from.get(bucket), done.get(name).get(bucket)));
                }
            }
            c.line("%s up to %s", ids.stream().sorted().toList(), done);
        }
    }

    /** The merge needs the snapshot's rows in the order of their encoded keys, which is not that of the numbers. */
    private void keyedBatch(Case c) throws Exception {
        Table table = c.keyed("t", Keyed.table(Keyed.ID_NAME));
        TableInfo info = table.getTableInfo();
        Keyed.upsert(table, IntStream.of(300, 1, -1, 129, 2).mapToObj(id -> Rows.row(id, "old")).toList());
        long deadline = System.currentTimeMillis() + DEADLINE_MS;
        var snapshots = Case.get(c.admin().getLatestKvSnapshots(info.getTablePath()));
        while (snapshots.getLogOffset(0).orElse(-1) != 5 && System.currentTimeMillis() < deadline) {
            Thread.sleep(50);
            snapshots = Case.get(c.admin().getLatestKvSnapshots(info.getTablePath()));
        }
        Keyed.write(table, Keyed.put(129, "new"), Keyed.delete(1, null), Keyed.put(256, "new"));
        long stop = offsets(c, table, null, OffsetsInitializer.latest(), false).get(0);

        KeyEncoder encoder = KeyEncoder.ofPrimaryKeyEncoder(
                info.getRowType().project(List.of("id")), List.of("id"), info.getTableConfig(), info.isDefaultBucketKey());
        Comparator<InternalRow> order = (a, b) -> Arrays.compareUnsigned(encoder.encodeKey(a), encoder.encodeKey(b));
        List<LogRecord> snapshot = new ArrayList<>();
        try (BatchScanner scanner = table.newScan().project(new int[] {0, 1})
                .createBatchScanner(new TableBucket(info.getTableId(), 0), snapshots.getSnapshotId(0).getAsLong())) {
            for (CloseableIterator<InternalRow> batch; (batch = scanner.pollBatch(Duration.ofSeconds(5))) != null; ) {
                batch.forEachRemaining(row -> snapshot.add(new ScanRecord(copy(row))));
            }
        }
        c.line("read.optimized %s", snapshot.stream().map(record -> record.getRow().getInt(0)).toList());
        Map<InternalRow, KeyValueRow> changes = new TreeMap<>(order);
        try (LogScanner scanner = table.newScan().project(new int[] {0, 1}).createLogScanner()) {
            scanner.subscribe(0, 5);
            for (long next = 5; next < stop && System.currentTimeMillis() < deadline; ) {
                for (ScanRecord record : scanner.poll(Duration.ofMillis(200))) {
                    next = record.logOffset() + 1;
                    InternalRow row = copy(record.getRow());
                    changes.put(row, new KeyValueRow(new int[] {0}, row, record.getChangeType() == ChangeType.DELETE));
                }
            }
        }
        new SortMergeReader(null, new int[] {0}, CloseableIterator.wrap(snapshot.iterator()), order,
                CloseableIterator.wrap(changes.values().iterator()))
                .readBatch().forEachRemaining(row -> c.line("%s", Text.row(row, info.getRowType())));
        c.line("without a snapshot %s", readRange(table.newScan(), null, 0, LogScanner.EARLIEST_OFFSET, stop));
    }

    private static InternalRow copy(InternalRow row) {
        return Rows.row(row.getInt(0), row.getString(1).toString());
    }
}
