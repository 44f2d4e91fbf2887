import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.TableResult;

/** Runs each argument as a Flink SQL statement to its end, with checkpoints. */
public class FlinkSql {
    public static void main(String[] statements) throws Exception {
        Configuration configuration = new Configuration();
        configuration.setString("parallelism.default", "2");
        configuration.setString("execution.checkpointing.interval", "200 ms");
        configuration.setString("restart-strategy.type", "none");
        for (String role : new String[] {"rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"}) {
            configuration.setString(role, "localhost");
        }
        TableEnvironment tables = TableEnvironment.create(configuration);
        for (String statement : statements) {
            TableResult result = tables.executeSql(statement);
            result.await();
        }
        System.exit(0);
    }
}
