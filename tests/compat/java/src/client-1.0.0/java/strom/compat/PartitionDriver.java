package strom.compat;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.fluss.client.Connection;
import org.apache.fluss.client.admin.Admin;
import org.apache.fluss.client.admin.OffsetSpec;
import org.apache.fluss.client.table.Table;
import org.apache.fluss.client.table.scanner.log.LogScanner;
import org.apache.fluss.metadata.PartitionInfo;
import org.apache.fluss.metadata.TableChange;
import org.apache.fluss.metadata.TablePath;
import org.apache.fluss.row.GenericRow;
import org.apache.fluss.rpc.protocol.ApiKeys;
import org.apache.fluss.types.RowType;

/**
 * {@code PartitionDriver BOOTSTRAP}: as {@link Driver}, for rescaled tables and historical partitions. Tables have the columns
 * {@code id INT, day STRING, a INT, b STRING} and are partitioned by {@code day}. A row is written {@code 1,mon,5,x}, with
 * {@code -} for null, and a key {@code 1,mon}. Lists are separated by semicolons. A table stays open until {@code connect}.
 */
final class PartitionDriver {
    private final Cluster cluster;
    private final Map<String, Table> tables = new HashMap<>();
    private Connection connection;

    private PartitionDriver(String bootstrap) {
        cluster = new Cluster(bootstrap);
    }

    public static void main(String[] args) throws Exception {
        PartitionDriver driver = new PartitionDriver(args[0]);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            try {
                System.out.println(driver.run(line.split(" ")));
            } catch (Exception e) {
                e.printStackTrace();
                System.out.println(Text.error(e) + ": " + (e instanceof ExecutionException ? e.getCause() : e).getMessage());
            }
            System.out.flush();
        }
        Runtime.getRuntime().halt(0);
    }

    private String run(String[] words) throws Exception {
        if (words[0].equals("apis")) {
            return join(Stream.of(ApiKeys.values())
                    .map(key -> key.id + "," + key.lowestSupportedVersion + "," + key.highestSupportedVersion));
        }
        if (words[0].equals("connect")) {
            tables.clear();
            connection = cluster.connect();
            return "ok";
        }
        TablePath path = TablePath.of("fluss", words[1]);
        Table table = tables.computeIfAbsent(words[1], name -> connection.getTable(path));
        Admin admin = connection.getAdmin();
        List<GenericRow> rows = words[0].equals("rescale") ? List.of() : Stream.of(words).skip(2).map(PartitionDriver::row).toList();
        RowType type = table.getTableInfo().getRowType();
        switch (words[0]) {
            case "rescale" -> Case.get(admin.alterTable(path, List.of(TableChange.modifyBucketCount(Integer.parseInt(words[2]))), false));
            case "append" -> Rows.append(table, rows);
            case "upsert" -> Keyed.upsert(table, rows);
            case "update-a" -> Keyed.write(table.newUpsert().partialUpdate("id", "day", "a"),
                    rows.stream().<Keyed.Change>map(row -> writer -> writer.upsert(row)).toList());
            case "delete" -> Keyed.write(table.newUpsert(), rows.stream().<Keyed.Change>map(row -> writer -> writer.delete(row)).toList());
            case "lookup" -> {
                return join(Keyed.find(table.newLookup().createLookuper(), type, rows).stream().flatMap(List::stream));
            }
            case "scan" -> {
                return join(Rows.readBatches(table.newScan().createBatchScanner(), type).stream());
            }
            case "log" -> {
                return readLog(table, admin);
            }
            case "count" -> {
                return String.valueOf(Case.get(admin.getTableStats(path)).getRowCount());
            }
            case "buckets" -> {
                var info = Case.get(admin.getTableInfo(path));
                return info.getNumBuckets() + " epoch " + info.getBucketCountEpoch();
            }
            case "partitions", "all-partitions" -> {
                return join(Case.get(admin.listPartitionInfos(path, words[0].startsWith("all"))).stream()
                        .map(partition -> partition.getPartitionName() + "," + partition.getBucketCount()));
            }
            case "lake-offsets" -> {
                return String.valueOf(Case.get(admin.getReadableLakeSnapshot(path)).getTableBucketsOffset().values().stream()
                        .mapToLong(Long::longValue).sum());
            }
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        }
        return "ok";
    }

    private static GenericRow row(String text) {
        String[] fields = text.split(",");
        return Rows.row(IntStream.range(0, fields.length)
                .mapToObj(i -> fields[i].equals("-") ? null : i % 2 == 0 ? (Object) Integer.valueOf(fields[i]) : fields[i])
                .toArray());
    }

    /** Sorted, in the form of the commands' rows. */
    private static String join(Stream<String> items) {
        return items.map(item -> item.replaceAll("[()' ]", "").replace("null", "-")).sorted().collect(Collectors.joining(";"));
    }

    /** Every record of every bucket of every partition. */
    private static String readLog(Table table, Admin admin) throws Exception {
        TablePath path = table.getTableInfo().getTablePath();
        long records = 0;
        try (LogScanner scanner = table.newScan().createLogScanner()) {
            for (PartitionInfo partition : Case.get(admin.listPartitionInfos(path))) {
                List<Integer> buckets = IntStream.range(0, partition.getBucketCount()).boxed().toList();
                var ends = Case.get(admin.listOffsets(path, partition.getPartitionName(), buckets, new OffsetSpec.LatestSpec()).all());
                records += ends.values().stream().mapToLong(Long::longValue).sum();
                buckets.forEach(bucket -> scanner.subscribeFromBeginning(partition.getPartitionId(), bucket));
            }
            return join(Rows.read(scanner, (int) records, table.getTableInfo().getRowType()).stream().map(read -> read.row));
        }
    }
}
