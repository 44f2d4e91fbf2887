import java.util.*;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.types.Row;

/** Joins a stream of customer IDs with their orders through Flink's JDBC connector, by a column that is not the key. */
public class LookupJoin {
    static void print(String step, TableEnvironment tables, String query) {
        List<String> rows = new ArrayList<>();
        tables.executeSql(query).collect().forEachRemaining((Row row) -> rows.add(row.toString()));
        Collections.sort(rows);
        rows.forEach(row -> System.out.println(step + ": " + row));
    }

    public static void main(String[] arguments) {
        Configuration configuration = new Configuration();
        configuration.setString("parallelism.default", "1");
        configuration.setString("restart-strategy.type", "none");
        for (String role : new String[] {"rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"}) {
            configuration.setString(role, "localhost");
        }
        Map<String, String> env = System.getenv();
        String server = "jdbc:postgresql://%s:%s".formatted(env.get("PGHOST"), env.get("PGPORT"));
        String login = "'username' = '%s', 'password' = '%s'".formatted(env.get("PGUSER"), env.get("PGPASSWORD").replace("'", "''"));
        TableEnvironment tables = TableEnvironment.create(configuration);
        tables.executeSql("""
            CREATE TABLE visits (customer INT, seen AS PROCTIME()) WITH (
              'connector' = 'datagen', 'fields.customer.kind' = 'sequence', 'fields.customer.start' = '1', 'fields.customer.end' = '4')""");
        tables.executeSql("""
            CREATE TABLE orders (id BIGINT, customer INT, status STRING, total DECIMAL(10, 2)) WITH (
              'connector' = 'jdbc', 'url' = '%s/shop', 'table-name' = 'orders', %s)""".formatted(server, login));
        print("joined", tables, """
            SELECT v.customer, o.id, o.status, o.total
            FROM visits v LEFT JOIN orders FOR SYSTEM_TIME AS OF v.seen o ON o.customer = v.customer""");

        tables.executeSql(
            "CREATE CATALOG port WITH ('type' = 'jdbc', 'base-url' = '%s', 'default-database' = 'shop', %s)".formatted(server, login));
        print("described", tables, "DESCRIBE port.shop.`billing.invoices`");
        System.exit(0);
    }
}
