import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.apache.paimon.data.BinaryString;
import org.apache.paimon.data.DataGetters;
import org.apache.paimon.data.Decimal;
import org.apache.paimon.data.InternalArray;
import org.apache.paimon.data.InternalMap;
import org.apache.paimon.data.InternalRow;
import org.apache.paimon.data.Timestamp;
import org.apache.paimon.shade.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.paimon.types.ArrayType;
import org.apache.paimon.types.DataType;
import org.apache.paimon.types.DecimalType;
import org.apache.paimon.types.MapType;
import org.apache.paimon.types.RowType;
import org.apache.paimon.utils.InternalRowUtils;

/** Converts between Paimon's values and the canonical ones of paimon_readers.py. */
final class PaimonValues {
  private static final BigInteger MILLION = BigInteger.valueOf(1_000_000);

  static Object toJson(DataType type, DataGetters holder, int index) {
    Object value = InternalRowUtils.get(holder, index, type);
    List<Object> items = new ArrayList<>();
    if (value instanceof InternalArray array) {
      for (int i = 0; i < array.size(); i++) items.add(toJson(((ArrayType) type).getElementType(), array, i));
    } else if (value instanceof InternalMap map) {
      MapType types = (MapType) type;
      for (int i = 0; i < map.size(); i++) {
        items.add(Arrays.asList(toJson(types.getKeyType(), map.keyArray(), i), toJson(types.getValueType(), map.valueArray(), i)));
      }
    } else if (value instanceof InternalRow row) {
      for (int i = 0; i < row.getFieldCount(); i++) items.add(toJson(((RowType) type).getTypeAt(i), row, i));
    } else {
      return primitiveToJson(value);
    }
    return items;
  }

  private static Object primitiveToJson(Object value) {
    if (value instanceof BinaryString text) return text.toString();
    if (value instanceof byte[] bytes) return HexFormat.of().formatHex(bytes);
    if (value instanceof Decimal decimal) return decimal.toBigDecimal().toPlainString();
    if (value instanceof Timestamp time) {
      return BigInteger.valueOf(time.getMillisecond()).multiply(MILLION).add(BigInteger.valueOf(time.getNanoOfMillisecond()));
    }
    return value;
  }

  /** For primitive types. */
  static Object fromJson(DataType type, JsonNode json) {
    if (json == null || json.isNull()) return null;
    return switch (type.getTypeRoot()) {
      case BOOLEAN -> json.asBoolean();
      case TINYINT -> (byte) json.asInt();
      case SMALLINT -> (short) json.asInt();
      case INTEGER, DATE, TIME_WITHOUT_TIME_ZONE -> json.asInt();
      case BIGINT -> json.asLong();
      case FLOAT -> Float.valueOf(json.asText());
      case DOUBLE -> Double.valueOf(json.asText());
      case CHAR, VARCHAR -> BinaryString.fromString(json.asText());
      case BINARY, VARBINARY -> HexFormat.of().parseHex(json.asText());
      case DECIMAL -> Decimal.fromBigDecimal(
          new BigDecimal(json.asText()), ((DecimalType) type).getPrecision(), ((DecimalType) type).getScale());
      default -> {
        BigInteger nanos = json.bigIntegerValue().mod(MILLION);
        yield Timestamp.fromEpochMillis(json.bigIntegerValue().subtract(nanos).divide(MILLION).longValue(), nanos.intValue());
      }
    };
  }
}
