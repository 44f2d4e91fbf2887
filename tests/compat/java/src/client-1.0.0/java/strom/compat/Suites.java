package strom.compat;

import java.util.List;

/** What runs with the client 1.0.0: everything. */
final class Suites {
    /** How long writers that send whole batches wait for more; a flush ends the wait. So long they also sleep without a leader. */
    static final String PATIENCE = "5s";

    private Suites() {}

    static List<Suite> all() {
        return List.of(
                new Databases(), new AlterDatabase(), new Tables(), new Validation(), new AlterTable(), new Partitions(),
                new AppendScan(), new LogFormats(), new Types(), new EdgeData(), new Projection(), new Offsets(), new LimitScan(),
                new Filters(), new Fetches(), new Produces(), new Metadata(), new LongPoll(), new ClusterConfigs(),
                new KvTables(), new KvTypes(), new KvWrites(), new KvPartialUpdates(), new KvLookups(), new KvScans(),
                new KvChangelogs(), new KvMergeEngines(), new KvAggregations(), new KvNumbers(), new KvPartitions(), new KvSnapshots(),
                new Producers(), new SparkCalls());
    }
}
