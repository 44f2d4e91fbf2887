import java.sql.*;
import java.util.*;
import java.util.concurrent.*;
import org.postgresql.PGConnection;

/** What applications and SQL editors do with pgJDBC. */
public class JdbcSteps {
    static Connection connect(String options) throws SQLException {
        Map<String, String> env = System.getenv();
        String url = "jdbc:postgresql://%s:%s/%s?%s".formatted(env.get("PGHOST"), env.get("PGPORT"), env.get("PGDATABASE"), options);
        return DriverManager.getConnection(url, env.get("PGUSER"), env.get("PGPASSWORD"));
    }

    static String text(Object value) throws SQLException {
        if (value instanceof Array array) return array.getBaseTypeName() + Arrays.deepToString((Object[]) array.getArray());
        if (value instanceof byte[] bytes) return HexFormat.of().formatHex(bytes);
        return String.valueOf(value);
    }

    static void print(String step, ResultSet rows, String... columns) throws SQLException {
        int count = 0;
        for (; rows.next(); count++) {
            List<String> values = new ArrayList<>();
            for (String column : columns) values.add(text(rows.getObject(column)));
            System.out.println(step + ": " + String.join(" | ", values));
        }
        System.out.println(step + " count: " + count);
    }

    static void describe(Connection connection) throws SQLException {
        DatabaseMetaData meta = connection.getMetaData();
        System.out.println("session: " + connection.getCatalog() + " " + connection.getSchema() + " " + connection.isValid(60));
        System.out.println("limits: " + meta.getMaxColumnNameLength() + " " + meta.getDefaultTransactionIsolation());
        System.out.println("keywords: " + meta.getSQLKeywords().contains("ilike"));
        print("schemas", meta.getSchemas(null, "%i%l%"), "TABLE_SCHEM");
        String[] kinds = {"TABLE", "VIEW", "INDEX"};
        print("tables", meta.getTables("shop", "shop", "%", kinds), "TABLE_SCHEM", "TABLE_NAME", "TABLE_TYPE", "REMARKS");
        print("columns", meta.getColumns(null, "shop", "%", "%"), "TABLE_NAME", "COLUMN_NAME", "DATA_TYPE", "TYPE_NAME", "COLUMN_SIZE",
              "DECIMAL_DIGITS", "IS_NULLABLE", "REMARKS", "COLUMN_DEF", "ORDINAL_POSITION", "IS_AUTOINCREMENT", "IS_GENERATEDCOLUMN");
        for (String table : List.of("orders", "Order-Lines", "events")) {
            print("key", meta.getPrimaryKeys(null, "shop", table), "TABLE_NAME", "COLUMN_NAME", "KEY_SEQ", "PK_NAME");
            print("indexes", meta.getIndexInfo(null, "shop", table, false, true), "INDEX_NAME", "NON_UNIQUE", "ORDINAL_POSITION",
                  "COLUMN_NAME", "ASC_OR_DESC");
        }
        print("row identifier", meta.getBestRowIdentifier(null, "shop", "orders", 0, false), "COLUMN_NAME", "TYPE_NAME");
        print("imported keys", meta.getImportedKeys(null, "shop", "orders"), "FK_NAME");
        print("exported keys", meta.getExportedKeys(null, "shop", "orders"), "FK_NAME");
        print("functions", meta.getFunctions(null, "shop", "%"), "FUNCTION_NAME");
        print("procedures", meta.getProcedures(null, "shop", "%"), "PROCEDURE_NAME");
        print("user types", meta.getUDTs(null, "shop", "%", new int[] {Types.DISTINCT}), "TYPE_NAME");
        System.out.println("catalogs: " + has(meta.getCatalogs(), "TABLE_CAT", "shop"));
        System.out.println("types: " + has(meta.getTypeInfo(), "TYPE_NAME", "timestamptz"));
        System.out.println("privileges: " + has(meta.getTablePrivileges(null, "shop", "orders"), "PRIVILEGE", "SELECT"));
        System.out.println("column privileges: " + has(meta.getColumnPrivileges(null, "shop", "orders", "id"), "PRIVILEGE", "SELECT"));
    }

    // The driver looks these up in the catalog, by the origin that the server gives each column.
    static void origins(Connection connection) throws SQLException {
        String query = "SELECT o.total, o.id AS own, o.id + 1, i.* FROM orders o, billing.invoices i";
        ResultSetMetaData meta = connection.prepareStatement(query).getMetaData();
        for (int i = 1; i <= meta.getColumnCount(); i++) {
            System.out.println("origin: " + meta.getColumnLabel(i) + " " + meta.getTableName(i) + " " + meta.isNullable(i));
        }
    }

    static boolean has(ResultSet rows, String column, String value) throws SQLException {
        while (rows.next()) {
            if (value.equals(rows.getString(column))) return true;
        }
        return false;
    }

    static void read(Connection connection, String condition) throws SQLException {
        ResultSet rows = connection.prepareStatement("SELECT * FROM every_type WHERE " + condition + " ORDER BY id").executeQuery();
        ResultSetMetaData meta = rows.getMetaData();
        while (rows.next()) {
            for (int i = 1; i <= meta.getColumnCount(); i++) {
                Object value = rows.getObject(i);
                System.out.printf("value: %s %s %s %s%n", meta.getColumnLabel(i), meta.getColumnTypeName(i),
                                  value == null ? "" : value.getClass().getSimpleName(), text(value));
            }
        }
    }

    static void bind(Connection connection) throws SQLException {
        ResultSet row = connection.prepareStatement("SELECT * FROM every_type WHERE id = 1").executeQuery();
        ResultSetMetaData meta = row.getMetaData();
        row.next();
        for (int i = 1; i <= meta.getColumnCount(); i++) {
            if (meta.getColumnTypeName(i).equals("json")) continue; // It has no equality.
            PreparedStatement find = connection.prepareStatement("SELECT id FROM every_type WHERE " + meta.getColumnLabel(i) + " = ?");
            find.setObject(1, row.getObject(i));
            print("bound " + meta.getColumnLabel(i), find.executeQuery(), "id");
        }
    }

    // The driver switches to a named statement and to binary results at the fifth execution.
    static void repeat(Connection connection) throws SQLException {
        PreparedStatement find = connection.prepareStatement("SELECT id, total, placed FROM orders WHERE id = ?");
        for (int id = 1; id <= 7; id++) {
            find.setLong(1, id);
            print("order", find.executeQuery(), "id", "total", "placed");
        }
    }

    static void page(Connection connection) throws SQLException {
        connection.setAutoCommit(false);
        connection.setReadOnly(true);
        Statement statement = connection.createStatement();
        statement.setFetchSize(100);
        ResultSet rows = statement.executeQuery("SELECT n FROM events ORDER BY n");
        int count = 0;
        for (; rows.next() && rows.getInt(1) == count; count++) {
            if (count == 150) print("between pages", connection.createStatement().executeQuery("SELECT count(*) FROM orders"), "count");
        }
        System.out.println("paged: " + count);
        connection.commit();
        connection.setAutoCommit(true);
    }

    static void cancel(Connection connection) throws Exception {
        // A request that arrives before the query has no effect, so it is repeated.
        ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
        timer.scheduleWithFixedDelay(() -> {
            try {
                connection.unwrap(PGConnection.class).cancelQuery();
            } catch (SQLException error) {
                throw new IllegalStateException(error);
            }
        }, 200, 200, TimeUnit.MILLISECONDS);
        try {
            connection.createStatement().executeQuery(System.getenv("SLOW_QUERY"));
        } catch (SQLException error) {
            System.out.println("cancelled: " + error.getSQLState());
        }
        timer.shutdown();
        timer.awaitTermination(1, TimeUnit.MINUTES);
        print("afterwards", connection.createStatement().executeQuery("SELECT max(id) FROM orders"), "max");
    }

    public static void main(String[] arguments) throws Exception {
        try (Connection text = connect(""); Connection binary = connect("prepareThreshold=-1")) {
            describe(text);
            origins(text);
            for (Connection connection : List.of(text, binary)) {
                read(connection, "id > 0");
                bind(connection);
            }
            repeat(text);
            page(text);
            cancel(text);
        }
    }
}
