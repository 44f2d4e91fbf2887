package strom.compat;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.fluss.client.Connection;
import org.apache.fluss.client.table.Table;
import org.apache.fluss.client.table.scanner.log.LogScanner;
import org.apache.fluss.metadata.DatabaseDescriptor;
import org.apache.fluss.metadata.TablePath;
import org.apache.fluss.row.InternalRow;
import org.apache.fluss.security.acl.AccessControlEntry;
import org.apache.fluss.security.acl.AclBinding;
import org.apache.fluss.security.acl.AclBindingFilter;
import org.apache.fluss.security.acl.FlussPrincipal;
import org.apache.fluss.security.acl.OperationType;
import org.apache.fluss.security.acl.PermissionType;
import org.apache.fluss.security.acl.Resource;

/**
 * {@code Driver BOOTSTRAP}: one client connection, driven by a test that injects faults between the calls. Reads one command
 * per line from stdin and prints one line for each: the result, or {@code error} and the exception classes.
 *
 * <p>Tables are in the database {@code fluss} and have the columns {@code k INT, v STRING}.
 */
final class Driver {
    private final Cluster cluster;
    private final Map<String, Table> tables = new HashMap<>();
    private Connection connection;
    private CompletableFuture<?> write;

    private Driver(String bootstrap) {
        cluster = new Cluster(bootstrap);
    }

    public static void main(String[] args) throws Exception {
        Driver driver = new Driver(args[0]);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            try {
                System.out.println(driver.run(line.split(" ")));
            } catch (Exception e) {
                e.printStackTrace();
                System.out.println(Text.error(e));
            }
            System.out.flush();
        }
        Runtime.getRuntime().halt(0); // closing would wait for unacknowledged writes
    }

    private String run(String[] words) throws Exception {
        switch (words[0]) {
            case "ping" -> {}
            case "connect" -> connection = cluster.connect(Arrays.copyOfRange(words, 1, words.length)); // key value ...
            case "create-database" -> Case.get(connection.getAdmin().createDatabase(words[1], DatabaseDescriptor.EMPTY, false));
            case "open" -> tables.put(words[1], connection.getTable(TablePath.of("fluss", words[1])));
            case "send" -> write = send(tables.get(words[1]), Rows.row(Integer.parseInt(words[2]), words[3]));
            case "await" -> write.get(Long.parseLong(words[1]), TimeUnit.SECONDS); // the last write
            case "lookup" -> {
                return lookup(tables.get(words[1]), Rows.row(Integer.parseInt(words[2]), words[3]));
            }
            case "scan-keys" -> {
                return scanKeys(tables.get(words[1]), Integer.parseInt(words[2]));
            }
            case "grant" -> Case.get(connection.getAdmin().createAcls(List.of(acl(words[1], words[2], words[3]))).all());
            case "revoke-all" -> Case.get(connection.getAdmin().dropAcls(List.of(AclBindingFilter.ANY)).all());
            case "acls" -> {
                return Case.get(connection.getAdmin().listAcls(AclBindingFilter.ANY)).stream()
                        .map(Driver::text)
                        .sorted()
                        .collect(Collectors.joining(", "));
            }
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        }
        return "ok";
    }

    private static AclBinding acl(String user, String operation, String table) {
        FlussPrincipal principal = new FlussPrincipal(user, "User");
        return new AclBinding(
                Resource.table("fluss", table),
                new AccessControlEntry(principal, "*", OperationType.valueOf(operation), PermissionType.ALLOW));
    }

    private static String text(AclBinding acl) {
        AccessControlEntry entry = acl.getAccessControlEntry();
        FlussPrincipal principal = entry.getPrincipal();
        return principal.getType() + ":" + principal.getName() + " " + entry.getOperationType() + " " + acl.getResource().getName();
    }

    private static CompletableFuture<?> send(Table table, InternalRow row) {
        return table.getTableInfo().hasPrimaryKey()
                ? table.newUpsert().createWriter().upsert(row)
                : table.newAppend().createWriter().append(row);
    }

    private static String lookup(Table table, InternalRow key) throws Exception {
        InternalRow row = Case.get(table.newLookup().createLookuper().lookup(key)).getSingletonRow();
        return row == null ? "none" : "found";
    }

    /** The first {@code count} values of the column {@code k}, read with projection pushdown. */
    private static String scanKeys(Table table, int count) throws Exception {
        try (LogScanner scanner = table.newScan().project(List.of("k")).createLogScanner()) {
            scanner.subscribeFromBeginning(0);
            return Rows.read(scanner, count, table.getTableInfo().getRowType().project(List.of("k"))).stream()
                    .map(read -> String.valueOf(read.id))
                    .collect(Collectors.joining(" "));
        }
    }
}
