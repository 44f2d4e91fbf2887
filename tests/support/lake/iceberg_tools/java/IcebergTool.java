import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.BaseTable;
import org.apache.iceberg.FileFormat;
import org.apache.iceberg.PartitionKey;
import org.apache.iceberg.RowDelta;
import org.apache.iceberg.Schema;
import org.apache.iceberg.Table;
import org.apache.iceberg.data.GenericAppenderFactory;
import org.apache.iceberg.data.GenericRecord;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.InternalRecordWrapper;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.deletes.PositionDelete;
import org.apache.iceberg.expressions.Expression;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.hadoop.HadoopTables;
import org.apache.iceberg.io.OutputFileFactory;
import org.apache.iceberg.types.Type;
import org.apache.iceberg.types.Types;

/** Iceberg's Java library as a reader and as another engine. The protocol is in ../../iceberg_readers.py. */
public final class IcebergTool {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final HadoopTables TABLES = new HadoopTables(new Configuration());
  private static RestServer rest;

  public static void main(String[] arguments) throws Exception {
    var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      Map<String, Object> response = new LinkedHashMap<>();
      try {
        response.put("result", run(JSON.readTree(line)));
      } catch (Exception failure) {
        var trace = new StringWriter();
        failure.printStackTrace(new PrintWriter(trace));
        response.put("error", trace.toString());
      }
      out.println(JSON.writeValueAsString(response));
    }
    System.exit(0);
  }

  private static Object run(JsonNode request) throws Exception {
    String command = request.path("command").asText("read");
    if (command.equals("start_rest")) {
      if (rest != null) {
        rest.stop();
      }
      rest = new RestServer(request.get("directory").asText());
      return rest.port();
    }
    if (command.equals("lose_responses")) {
      return rest.responsesToLose.getAndSet(request.get("count").asInt());
    }
    Table table = request.has("name") ? rest.load(request.get("name").asText()) : TABLES.load(request.get("location").asText());
    switch (command) {
      case "read" -> {
        return read(table, request.path("filter"));
      }
      case "upsert" -> upsert(table, request.get("rows"));
      case "add_column" -> {
        var update = table.updateSchema().allowIncompatibleChanges();
        update.addColumn(request.get("column").asText(), Types.StringType.get());
        (request.get("required").asBoolean() ? update.requireColumn(request.get("column").asText()) : update).commit();
      }
      case "make_optional" -> table.updateSchema().makeColumnOptional(request.get("column").asText()).commit();
      case "maintain" -> {
        table.rewriteManifests().clusterBy(file -> 0).commit();
        table.expireSnapshots().expireOlderThan(Long.MAX_VALUE).retainLast(1).commit();
      }
      case "metadata_file" -> {}
      case "count_files" -> {
        List<Object> tasks = new ArrayList<>();
        try (var planned = table.newScan().filter(expression(table.schema(), request.path("filter"))).planFiles()) {
          planned.forEach(tasks::add);
        }
        return tasks.size();
      }
      default -> {
        return TableChanges.run(command, table, request);
      }
    }
    return ((BaseTable) table).operations().current().metadataFileLocation();
  }

  private static List<Object> read(Table table, JsonNode filter) throws Exception {
    List<Object> rows = new ArrayList<>();
    try (var records = IcebergGenerics.read(table).where(expression(table.schema(), filter)).build()) {
      for (Record record : records) {
        Map<String, Object> row = new LinkedHashMap<>();
        table.schema().columns().forEach(column -> row.put(column.name(), canonical(record.getField(column.name()))));
        rows.add(row);
      }
    }
    return rows;
  }

  private static Expression expression(Schema schema, JsonNode filter) {
    if (!filter.isArray()) {
      return Expressions.alwaysTrue();
    }
    String column = filter.get(0).asText();
    Object value = filter.get(2).isNull() ? null : literal(filter.get(2), schema.findType(column));
    return switch (filter.get(1).asText()) {
      case "null" -> Expressions.isNull(column);
      case "nan" -> Expressions.isNaN(column);
      case "eq" -> Expressions.equal(column, value);
      case "lt" -> Expressions.lessThan(column, value);
      default -> Expressions.greaterThanOrEqual(column, value);
    };
  }

  private static Object literal(JsonNode value, Type type) {
    return switch (type.typeId()) {
      case BOOLEAN -> value.asBoolean();
      case INTEGER, DATE -> value.asInt();
      case FLOAT -> (float) value.asDouble();
      case DOUBLE -> value.asDouble();
      case STRING -> value.asText();
      case DECIMAL -> new BigDecimal(value.asText());
      case BINARY -> ByteBuffer.wrap(HexFormat.of().parseHex(value.asText()));
      default -> value.asLong();
    };
  }

  private static Object canonical(Object value) {
    if (value instanceof Float number) {
      return number.doubleValue();
    } else if (value instanceof BigDecimal decimal) {
      return decimal.toPlainString();
    } else if (value instanceof ByteBuffer buffer) {
      byte[] bytes = new byte[buffer.remaining()];
      buffer.duplicate().get(bytes);
      return HexFormat.of().formatHex(bytes);
    } else if (value instanceof LocalDate date) {
      return date.toEpochDay();
    } else if (value instanceof LocalTime time) {
      return time.toNanoOfDay() / 1000;
    } else if (value instanceof LocalDateTime local) {
      return canonical(local.atOffset(ZoneOffset.UTC));
    } else if (value instanceof OffsetDateTime instant) {
      return instant.toEpochSecond() * 1_000_000 + instant.getNano() / 1000;
    } else if (value instanceof List<?> list) {
      return list.stream().map(IcebergTool::canonical).toList();
    } else if (value instanceof Map<?, ?> map) {
      return map.entrySet().stream().map(e -> canonical(java.util.Arrays.asList(e.getKey(), e.getValue()))).toList();
    } else if (value instanceof Record record) {
      return record.struct().fields().stream().map(field -> canonical(record.getField(field.name()))).toList();
    }
    return value;
  }

  /**
   * Upserts into a table (id BIGINT, v STRING) with the kinds of files that Flink writes: an equality delete, and a
   * data file whose first row a position delete removes. A null `v` deletes the key.
   */
  private static void upsert(Table table, JsonNode rows) throws Exception {
    Schema schema = table.schema();
    int[] key = schema.identifierFieldIds().stream().mapToInt(Integer::intValue).toArray();
    var writers = new GenericAppenderFactory(schema, table.spec(), key, schema, null);
    OutputFileFactory files = OutputFileFactory.builderFor(table, 0, 0).format(FileFormat.PARQUET).build();
    RowDelta delta = table.newRowDelta();
    for (JsonNode row : rows) {
      Record record = GenericRecord.create(schema);
      record.setField("id", row.get("id").asLong());
      record.setField("__offset", -1L);
      record.setField("__timestamp", OffsetDateTime.now(ZoneOffset.UTC));
      var partition = new PartitionKey(table.spec(), schema);
      partition.partition(new InternalRecordWrapper(schema.asStruct()).wrap(record));
      record.setField("__bucket", partition.get(0, Integer.class));
      var equalities = writers.newEqDeleteWriter(files.newOutputFile(partition), FileFormat.PARQUET, partition);
      equalities.write(record);
      equalities.close();
      delta.addDeletes(equalities.toDeleteFile());
      if (row.get("v").isNull()) {
        continue;
      }
      var data = writers.newDataWriter(files.newOutputFile(partition), FileFormat.PARQUET, partition);
      data.write(record.copy("v", "overwritten"));
      data.write(record.copy("v", row.get("v").asText()));
      data.close();
      var positions = writers.newPosDeleteWriter(files.newOutputFile(partition), FileFormat.PARQUET, partition);
      positions.write(PositionDelete.<Record>create().set(data.toDataFile().location(), 0));
      positions.close();
      delta.addRows(data.toDataFile()).addDeletes(positions.toDeleteFile());
    }
    delta.commit();
  }
}
