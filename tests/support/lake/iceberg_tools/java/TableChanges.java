import com.fasterxml.jackson.databind.JsonNode;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.iceberg.DeleteFile;
import org.apache.iceberg.FileFormat;
import org.apache.iceberg.FileScanTask;
import org.apache.iceberg.MetadataColumns;
import org.apache.iceberg.PartitionKey;
import org.apache.iceberg.RowDelta;
import org.apache.iceberg.Schema;
import org.apache.iceberg.Table;
import org.apache.iceberg.data.BaseDeleteLoader;
import org.apache.iceberg.data.GenericAppenderFactory;
import org.apache.iceberg.data.GenericRecord;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.InternalRecordWrapper;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.deletes.BaseDVFileWriter;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.expressions.Literal;
import org.apache.iceberg.io.OutputFileFactory;
import org.apache.iceberg.puffin.Puffin;
import org.apache.iceberg.types.Types;
import org.apache.iceberg.util.SnapshotUtil;

/** The operations of ../../other_engine.py for format version 3, which pyiceberg cannot write, on a table (k INT, v STRING). */
final class TableChanges {
  static Object run(String command, Table table, JsonNode request) throws Exception {
    String column = request.path("column").asText();
    switch (command) {
      case "history" -> {
        List<Long> ids = new ArrayList<>(SnapshotUtil.currentAncestorIds(table));
        Collections.reverse(ids);
        return ids;
      }
      case "row_lineage" -> {
        var extra = List.of(MetadataColumns.ROW_ID, MetadataColumns.LAST_UPDATED_SEQUENCE_NUMBER);
        return keysWith(table, extra).stream().map(row -> List.of(row.get(0), row.get(1), row.get(2))).toList();
      }
      case "vectors" -> {
        return vectors(table);
      }
      case "insert", "import" -> insert(table, request.get("rows").get(0));
      case "delete" -> delete(table, request.get("value"));
      case "compact" -> table.rewriteManifests().clusterBy(file -> 0).commit();
      case "expire" -> {
        if (request.get("pins").asBoolean() && table.refs().containsKey("strom-registered")) {
          table.manageSnapshots().removeTag("strom-registered").commit();
        }
        table.expireSnapshots().expireOlderThan(Long.MAX_VALUE).retainLast(1).commit();
      }
      case "rollback" -> table.manageSnapshots().rollbackTo(request.get("snapshot").asLong()).commit();
      case "branch" -> table.manageSnapshots().createBranch(request.get("target").asText()).commit();
      case "rename_column" -> table.updateSchema().renameColumn(request.get("target").asText(), request.get("to").asText()).commit();
      case "replace_column" -> {
        table.updateSchema().deleteColumn(request.get("target").asText()).commit();
        table.updateSchema().addColumn(request.get("target").asText(), Types.StringType.get()).commit();
      }
      case "upgrade" -> table.updateProperties().set("format-version", "3").commit();
      case "partition_by_day" -> table.updateSpec().addField(Expressions.day(column)).commit();
      case "add_default" ->
          table.updateSchema().addColumn(request.path("parent").asText(null), column, Types.IntegerType.get(), Literal.of(7)).commit();
      default -> throw new IllegalArgumentException(command);
    }
    return null;
  }

  private static List<Record> keysWith(Table table, List<Types.NestedField> extra) throws Exception {
    List<Types.NestedField> columns = new ArrayList<>(extra);
    columns.add(0, table.schema().findField("k"));
    List<Record> rows = new ArrayList<>();
    try (var records = IcebergGenerics.read(table).project(new Schema(columns)).build()) {
      records.forEach(rows::add);
    }
    return rows;
  }

  private static Map<String, FileScanTask> tasksByPath(Table table) throws Exception {
    Map<String, FileScanTask> tasks = new HashMap<>();
    try (var planned = table.newScan().planFiles()) {
      planned.forEach(task -> tasks.put(task.file().location(), task));
    }
    return tasks;
  }

  /** The Puffin file of each live deletion vector whose footer agrees with the manifest. */
  private static List<String> vectors(Table table) throws Exception {
    List<String> paths = new ArrayList<>();
    for (FileScanTask task : tasksByPath(table).values()) {
      for (DeleteFile file : task.deletes()) {
        if (file.format() != FileFormat.PUFFIN) {
          continue;
        }
        try (var puffin = Puffin.read(table.io().newInputFile(file.location())).build()) {
          var properties = Map.of("referenced-data-file", task.file().location(), "cardinality", "" + file.recordCount());
          puffin.fileMetadata().blobs().stream()
              .filter(blob -> blob.offset() == file.contentOffset() && blob.length() == file.contentSizeInBytes())
              .filter(blob -> blob.properties().equals(properties))
              .forEach(blob -> paths.add(file.location()));
        }
      }
    }
    return paths;
  }

  private static void insert(Table table, JsonNode row) throws Exception {
    Record record =
        GenericRecord.create(table.schema())
            .copy("k", row.get("k").asInt(), "v", row.get("v").asText())
            .copy("__bucket", 0, "__offset", -7L, "__timestamp", Instant.EPOCH.atOffset(ZoneOffset.UTC));
    var partition = new PartitionKey(table.spec(), table.schema());
    partition.partition(new InternalRecordWrapper(table.schema().asStruct()).wrap(record));
    var file = OutputFileFactory.builderFor(table, 0, 0).format(FileFormat.PARQUET).build().newOutputFile(partition);
    var writer = new GenericAppenderFactory(table.schema(), table.spec()).newDataWriter(file, FileFormat.PARQUET, partition);
    writer.write(record);
    writer.close();
    table.newAppend().appendFile(writer.toDataFile()).commit();
  }

  /** Deletes one key or a list of keys. All vectors go into one Puffin file. */
  private static void delete(Table table, JsonNode value) throws Exception {
    List<Integer> keys = new ArrayList<>();
    (value.isArray() ? value : List.of(value)).forEach(key -> keys.add(key.asInt()));
    Map<String, FileScanTask> tasks = tasksByPath(table);
    var loader = new BaseDeleteLoader(file -> table.io().newInputFile(file));
    var writer =
        new BaseDVFileWriter(
            OutputFileFactory.builderFor(table, 0, 0).format(FileFormat.PUFFIN).build(),
            path -> tasks.get(path).deletes().isEmpty() ? null : loader.loadPositionDeletes(tasks.get(path).deletes(), path));
    for (Record row : keysWith(table, List.of(MetadataColumns.FILE_PATH, MetadataColumns.ROW_POSITION))) {
      FileScanTask task = tasks.get(row.get(1).toString());
      if (keys.contains(row.get(0))) {
        writer.delete(task.file().location(), row.get(2, Long.class), task.spec(), task.partition());
      }
    }
    writer.close();
    RowDelta delta = table.newRowDelta().validateFromSnapshot(table.currentSnapshot().snapshotId());
    writer.result().deleteFiles().forEach(delta::addDeletes);
    writer.result().rewrittenDeleteFiles().forEach(delta::removeDeletes);
    delta.commit();
  }
}
