import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.math.BigDecimal;
import java.sql.*;
import java.util.ArrayList;
import java.util.List;

/** JdbcClient URL: uses a Flight SQL endpoint as a BI tool does, and prints one line NAME=RESULT for each step. */
public class JdbcClient {
  public static void main(String[] arguments) throws Exception {
    try (Connection connection = DriverManager.getConnection(arguments[0]); Statement statement = connection.createStatement()) {
      update(connection, statement);
      query(connection, statement);
      browse(connection.getMetaData());
    }
  }

  static void print(String name, Object value) {
    System.out.println(name + "=" + value);
  }

  /** Returns the named columns, or else all of them. */
  static List<String> rows(ResultSet result, String... columns) throws SQLException {
    List<String> rows = new ArrayList<>();
    try (result) {
      while (result.next()) {
        List<String> cells = new ArrayList<>();
        for (String column : columns) cells.add(result.getString(column));
        for (int i = 1; columns.length == 0 && i <= result.getMetaData().getColumnCount(); i++) cells.add(result.getString(i));
        rows.add(String.join("|", cells));
      }
    }
    return rows;
  }

  /** Sends a write in each way that JDBC has. `events` is a log table, which would show a repeated one. */
  static void update(Connection connection, Statement statement) throws SQLException {
    print("create", statement.executeUpdate("CREATE TABLE events (n BIGINT, at_time TIMESTAMP, price DECIMAL(6, 2))"));
    print("executeUpdate", statement.executeUpdate("INSERT INTO events (n) VALUES (1), (2)"));
    print("execute", statement.execute("INSERT INTO events (n) VALUES (3)") + " " + statement.getUpdateCount());
    try (PreparedStatement insert = connection.prepareStatement("INSERT INTO events VALUES (?, ?, ?)")) {
      insert.getMetaData();
      insert.setTimestamp(2, Timestamp.valueOf("2024-05-06 07:08:09.123"));
      insert.setBigDecimal(3, new BigDecimal("9.50"));
      insert.setLong(1, 4);
      print("preparedUpdate", insert.executeUpdate());
      insert.setNull(2, Types.TIMESTAMP);
      insert.setLong(1, 5);
      insert.execute();
      for (long n = 6; n <= 8; n++) {
        insert.setLong(1, n);
        insert.addBatch();
      }
      print("batch", java.util.Arrays.stream(insert.executeBatch()).sum());
    }
    connection.prepareStatement("INSERT INTO events (n) VALUES (-1)").close();
    try (PreparedStatement rename = connection.prepareStatement("UPDATE users SET name = ? WHERE id = ?")) {
      rename.setString(1, "O'Neil");
      rename.setInt(2, 1);
      print("update", rename.executeUpdate());
    }
  }

  static void query(Connection connection, Statement statement) throws SQLException {
    print("one", rows(statement.executeQuery("SELECT 1")));
    print("events", rows(statement.executeQuery("SELECT n FROM strom.fluss.events ORDER BY n")));
    print("types", rows(statement.executeQuery("SELECT at_time::VARCHAR, price FROM events WHERE n = 4")));
    print("pivot", rows(statement.executeQuery("PIVOT (SELECT n FROM events WHERE n < 3) ON n USING count(*)")));
    try (PreparedStatement select = connection.prepareStatement("SELECT name FROM users WHERE id = ?")) {
      print("described", select.getMetaData().getColumnName(1) + " " + select.getParameterMetaData().getParameterTypeName(1));
      for (int id = 1; id <= 2; id++) {
        select.setInt(1, id);
        print("user" + id, rows(select.executeQuery()));
      }
    }
    try (PreparedStatement select = connection.prepareStatement("SELECT id, ? FROM users WHERE id = 1")) {
      select.setString(1, "a");
      print("untyped", rows(select.executeQuery()));
    }
    try {
      statement.executeQuery("FROM absent");
    } catch (SQLException error) {
      print("error", error.getMessage().contains("table fluss.absent does not exist"));
    }
  }

  static void browse(DatabaseMetaData meta) throws Exception {
    print("product", meta.getDatabaseProductName() + " " + meta.isReadOnly());
    print("catalogs", rows(meta.getCatalogs()));
    print("schemas", rows(meta.getSchemas("strom", "%"), "TABLE_SCHEM"));
    print("tableTypes", rows(meta.getTableTypes()));
    print("tables", rows(meta.getTables("strom", "fluss", "%", new String[] {"TABLE", "VIEW"}), "TABLE_NAME"));
    print("columns", rows(meta.getColumns(null, "fluss", "us_rs", "%"), "COLUMN_NAME", "TYPE_NAME", "IS_NULLABLE"));
    print("keys", rows(meta.getPrimaryKeys("strom", "fluss", "users"), "COLUMN_NAME", "KEY_SEQ"));
    print("foreignKeys", rows(meta.getImportedKeys("strom", "fluss", "users")));
    // Tools call any of these getters, and the driver fails on SQL info that is missing or has another type.
    List<String> failed = new ArrayList<>();
    for (Method getter : DatabaseMetaData.class.getMethods()) {
      try {
        if (getter.getParameterCount() == 0 && getter.invoke(meta) instanceof ResultSet result) result.close();
      } catch (InvocationTargetException error) {
        if (error.getCause() instanceof NullPointerException || error.getCause() instanceof ClassCastException) {
          failed.add(getter.getName());
        }
      }
    }
    print("failedGetters", failed);
  }
}
