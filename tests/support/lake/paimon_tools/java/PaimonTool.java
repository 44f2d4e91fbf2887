import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.paimon.data.GenericRow;
import org.apache.paimon.data.InternalRow;
import org.apache.paimon.disk.IOManager;
import org.apache.paimon.fs.Path;
import org.apache.paimon.fs.local.LocalFileIO;
import org.apache.paimon.manifest.ManifestEntry;
import org.apache.paimon.predicate.Predicate;
import org.apache.paimon.predicate.PredicateBuilder;
import org.apache.paimon.shade.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.paimon.shade.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.paimon.table.FileStoreTable;
import org.apache.paimon.table.FileStoreTableFactory;
import org.apache.paimon.table.sink.BatchTableCommit;
import org.apache.paimon.table.sink.BatchTableWrite;
import org.apache.paimon.table.sink.CommitMessage;
import org.apache.paimon.table.source.ReadBuilder;
import org.apache.paimon.table.source.Split;
import org.apache.paimon.table.source.StreamTableScan;
import org.apache.paimon.table.source.TableRead;
import org.apache.paimon.types.DataField;
import org.apache.paimon.types.RowType;

/** Reads and changes Paimon tables for paimon_readers.py: one JSON request and one JSON response per line. */
public final class PaimonTool {
  private static final ObjectMapper JSON = new ObjectMapper();
  /** What a request with `hold` has prepared for a later `commit`. */
  private static List<CommitMessage> held;

  public static void main(String[] arguments) throws Exception {
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      try {
        out.println(JSON.writeValueAsString(Map.of("result", serve(JSON.readTree(line)))));
      } catch (Throwable thrown) {
        StringWriter trace = new StringWriter();
        thrown.printStackTrace(new PrintWriter(trace));
        out.println(JSON.writeValueAsString(Map.of("error", trace.toString())));
      }
    }
  }

  private static Object serve(JsonNode request) throws Exception {
    FileStoreTable table = FileStoreTableFactory.create(LocalFileIO.create(), new Path(request.get("location").asText()));
    Map<String, String> options = new LinkedHashMap<>();
    request.path("options").fields().forEachRemaining(option -> options.put(option.getKey(), option.getValue().asText()));
    table = table.copy(options);
    switch (request.get("op").asText()) {
      case "read" -> {
        ReadBuilder builder = table.newReadBuilder();
        if (request.hasNonNull("filter")) builder.withFilter(predicate(table.rowType(), request.get("filter")));
        return rows(table.rowType(), builder.newRead().executeFilter(), builder.newScan().plan().splits());
      }
      case "stream" -> {
        return stream(table);
      }
      case "write", "compact" -> change(table, request);
      case "commit" -> commit(table, held);
      case "delete" -> commit(table, PaimonDeletes.prepare(table, predicate(table.rowType(), request.get("filter"))));
      case "tag" -> table.createTag(request.get("name").asText());
      default -> throw new IllegalArgumentException(request.toString());
    }
    return true;
  }

  private static Predicate predicate(RowType type, JsonNode filter) {
    int index = type.getFieldIndex(filter.get(0).asText());
    Object literal = PaimonValues.fromJson(type.getTypeAt(index), filter.get(2));
    PredicateBuilder builder = new PredicateBuilder(type);
    return switch (filter.get(1).asText()) {
      case "eq" -> builder.equal(index, literal);
      case "lt" -> builder.lessThan(index, literal);
      case "ge" -> builder.greaterOrEqual(index, literal);
      default -> builder.isNull(index);
    };
  }

  private static List<Object> rows(RowType type, TableRead read, List<Split> splits) throws Exception {
    List<Object> rows = new ArrayList<>();
    read.createReader(splits).forEachRemaining(row -> {
      Map<String, Object> values = new LinkedHashMap<>(Map.of("__kind", row.getRowKind().shortString()));
      for (int i = 0; i < type.getFieldCount(); i++) {
        values.put(type.getFieldNames().get(i), PaimonValues.toJson(type.getTypeAt(i), row, i));
      }
      rows.add(values);
    });
    return rows;
  }

  /** Every change from the first snapshot on. */
  private static List<Object> stream(FileStoreTable table) throws Exception {
    ReadBuilder builder = table.copy(Map.of("scan.mode", "from-snapshot", "scan.snapshot-id", "1")).newReadBuilder();
    StreamTableScan scan = builder.newStreamScan();
    List<Object> changes = new ArrayList<>();
    do {
      changes.addAll(rows(table.rowType(), builder.newRead(), scan.plan().splits()));
    } while (scan.checkpoint() <= table.snapshotManager().latestSnapshotId());
    return changes;
  }

  /** Writes the request's rows, or fully compacts every bucket. The commit also expires snapshots. */
  private static void change(FileStoreTable table, JsonNode request) throws Exception {
    try (IOManager files = IOManager.create(System.getProperty("java.io.tmpdir"));
        BatchTableWrite write = table.newBatchWriteBuilder().newWrite()) {
      write.withIOManager(files);
      for (JsonNode values : request.path("rows")) write.write(row(table.rowType(), values));
      if (!request.has("rows")) {
        for (ManifestEntry entry : table.store().newScan().plan().files()) write.compact(entry.partition(), entry.bucket(), true);
      }
      if (request.has("hold")) {
        held = write.prepareCommit();
      } else {
        commit(table, write.prepareCommit());
      }
    }
  }

  private static void commit(FileStoreTable table, List<CommitMessage> messages) throws Exception {
    try (BatchTableCommit commit = table.newBatchWriteBuilder().newCommit()) {
      commit.commit(messages);
    }
  }

  private static InternalRow row(RowType type, JsonNode values) {
    GenericRow row = new GenericRow(type.getFieldCount());
    for (DataField field : type.getFields()) {
      row.setField(type.getFieldIndex(field.name()), PaimonValues.fromJson(field.type(), values.get(field.name())));
    }
    return row;
  }
}
