import java.sql.*;

/** JdbcFaults URL: prints one line NAME=RESULT for each fault of Arrow's driver that the manual lists, and for its workaround. */
public class JdbcFaults {
  public static void main(String[] arguments) throws Exception {
    try (Connection connection = DriverManager.getConnection(arguments[0]); Statement statement = connection.createStatement()) {
      String local = "TIMESTAMP '2024-01-01 20:00:00'";
      String instant = "TIMESTAMPTZ '2024-01-01 20:00:00+00'";
      try (ResultSet result = statement.executeQuery("SELECT " + local + ", " + instant)) {
        result.next();
        print("local", result.getTimestamp(1));
        print("instant", result.getTimestamp(2).toInstant());
        try {
          print("instantObject", result.getObject(2));
        } catch (SQLException | RuntimeException error) {
          print("instantObject", "fails");
        }
      }
      print("asText", first(statement, "SELECT " + local + "::VARCHAR || ' ' || " + instant + "::VARCHAR"));
      print("objects", first(statement, "SELECT true, 1::TINYINT, 2::SMALLINT, 3, 4::BIGINT, 1.5::FLOAT, 2.5::DOUBLE, 9.50, 'Zoë', [1]"));
      print("transactions", connection.getMetaData().supportsTransactions());
      connection.setAutoCommit(false);
      statement.executeUpdate("DELETE FROM users WHERE id = 1");
      connection.rollback();
      print("afterRollback", first(statement, "SELECT count(*) FROM users"));
      connection.setSchema("shop");
      print("afterSetSchema", first(statement, "SELECT count(*) FROM users"));
    }
    try (Connection connection = DriverManager.getConnection(arguments[0] + "&database=shop&time_zone=Asia/Tokyo");
        Statement statement = connection.createStatement()) {
      print("fromUrl", first(statement, "SELECT count(*), hour(TIMESTAMPTZ '2024-01-01 20:00:00+00') FROM users"));
    }
  }

  static void print(String name, Object value) {
    System.out.println(name + "=" + value);
  }

  /** Returns the first row, as getObject() has it. */
  static String first(Statement statement, String query) throws SQLException {
    try (ResultSet result = statement.executeQuery(query)) {
      result.next();
      StringBuilder row = new StringBuilder();
      for (int i = 1; i <= result.getMetaData().getColumnCount(); i++) row.append(i > 1 ? "|" : "").append(result.getObject(i));
      return row.toString();
    }
  }
}
