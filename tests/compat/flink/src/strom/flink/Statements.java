package strom.flink;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Path;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.types.Row;
import org.apache.flink.util.CloseableIterator;

/**
 * Runs one SQL statement per line of stdin, in one session. Prints a line for each: its first row, or {@code error} and the
 * classes of the exception's causes.
 *
 * <pre>Statements FLINK_VERSION SCRIPTS CHECKPOINTS</pre>
 */
public final class Statements {
    private Statements() {}

    public static void main(String[] args) throws Exception {
        TableEnvironment session = TableEnvironment.create(new Cluster(Path.of(args[2])).client());
        BufferedReader statements = new BufferedReader(new InputStreamReader(System.in));
        for (String statement = statements.readLine(); statement != null; statement = statements.readLine()) {
            try (CloseableIterator<Row> rows = session.executeSql(statement).collect()) {
                System.out.println(rows.hasNext() ? rows.next() : "no rows");
            } catch (Exception e) {
                e.printStackTrace();
                StringBuilder line = new StringBuilder("error");
                for (Throwable cause = e; cause != null; cause = cause.getCause()) {
                    line.append(' ').append(cause.getClass().getSimpleName());
                }
                System.out.println(line);
            }
        }
        Runtime.getRuntime().halt(0); // Flink would wait for tasks that hang
    }
}
