#include "format/row/row_layout.h"

#include <gtest/gtest.h>

#include "format/arrow/golden_rows_testing.h"
#include "format/row/field_values.h"

namespace strom::format {
namespace {

using model::DataType;

struct Case {
  DataType row_type;
  std::vector<RowValue> rows;
};
// All types, nested ones and nulls included.
std::vector<Case> cases() {
  return {{arrow::types_schema().row_type(), arrow::types_rows()},
          {arrow::nested_schema().row_type(), arrow::nested_rows()}};
}

// What split() cuts, join() puts together to the same bytes, and each field alone has its value.
TEST(RowLayout, CutsAndJoinsAllTypes) {
  for (const RowFormat format : {RowFormat::kCompacted, RowFormat::kIndexed}) {
    for (const auto& [row_type, rows] : cases()) {
      const RowLayout layout(format, row_type);
      std::vector<FieldBytes> fields(layout.arity());
      for (const RowValue& row : rows) {
        const Buffer bytes = encode_row(format, row_type, row).value();
        ASSERT_TRUE(layout.split(bytes, fields).ok());
        Buffer joined(layout.joined_size(fields));
        layout.join(fields, joined);
        EXPECT_EQ(to_hex(joined), to_hex(bytes));
        const RowValue decoded = decode_row(format, row_type, bytes).value();
        for (size_t i = 0; i < fields.size(); ++i) {
          const FieldBytes alone = layout.field(bytes, i).value();
          ASSERT_EQ(alone.is_null(), decoded.fields[i].is_null());
          EXPECT_EQ(RowLayout::is_null(bytes, i), decoded.fields[i].is_null());
          if (alone.is_null()) continue;
          const DataType& type = row_type.fields[i].type;
          EXPECT_EQ(field_value(format, type, alone).value(), decoded.fields[i]) << type.to_string();
          Buffer made;
          EXPECT_EQ(to_hex(encode_field(format, type, decoded.fields[i], made).value().view()),
                    to_hex(alone.view()));
        }
      }
    }
  }
}

// Columns that were added after a row was written are null; the wider row is the one that an encoder makes.
TEST(RowLayout, WidensRows) {
  const DataType narrow = DataType::row({{"a", DataType::integer()}, {"b", DataType::string()}});
  DataType wide = narrow;
  for (const char* name : {"c", "d", "e", "f", "g", "h", "i"})
    wide.fields.push_back({name, DataType::string()});
  for (const RowFormat format : {RowFormat::kCompacted, RowFormat::kIndexed}) {
    const Buffer row = encode_row(format, narrow, {{int32_t{-7}, "seven"}}).value();
    const RowLayout to(format, wide);
    std::vector<FieldBytes> fields(to.arity());
    ASSERT_TRUE(RowLayout(format, narrow).split(row, fields).ok());
    Buffer widened(to.joined_size(fields));
    to.join(fields, widened);
    RowValue expected{{int32_t{-7}, "seven"}};
    expected.fields.resize(wide.fields.size());
    EXPECT_EQ(to_hex(widened), to_hex(encode_row(format, wide, expected).value()));
  }
}

// split() accepts exactly those truncated or extended rows that the decoder accepts, which are none.
TEST(RowLayout, RefusesBrokenRows) {
  for (const RowFormat format : {RowFormat::kCompacted, RowFormat::kIndexed}) {
    const auto row_type = arrow::types_schema().row_type();
    const RowLayout layout(format, row_type);
    std::vector<FieldBytes> fields(layout.arity());
    Buffer bytes = encode_row(format, row_type, arrow::types_rows()[0]).value();
    for (size_t size = 0; size < bytes.size(); ++size) {
      // Exactly as long as the row, so that the address sanitizer sees a read behind it.
      const Buffer part(bytes.begin(), bytes.begin() + static_cast<ptrdiff_t>(size));
      EXPECT_EQ(layout.split(part, fields).error().code, ErrorCode::kCorruptRecord) << size;
    }
    bytes.push_back(0);
    EXPECT_EQ(layout.split(bytes, fields).error().code, ErrorCode::kCorruptRecord);
  }
}

// A varint that has more bits than its type is refused, as the decoder does.
TEST(RowLayout, RefusesNumbersThatAreTooLong) {
  const RowLayout layout(RowFormat::kCompacted,
                         DataType::row({{"i", DataType::integer()}, {"l", DataType::big_int()}}));
  std::vector<FieldBytes> fields(2);
  EXPECT_TRUE(layout.split(from_hex("00ffffffff0f00"), fields).ok());
  EXPECT_FALSE(layout.split(from_hex("00ffffffff1f00"), fields).ok());
  EXPECT_TRUE(layout.split(from_hex("0000ffffffffffffffffff01"), fields).ok());
  EXPECT_FALSE(layout.split(from_hex("0000ffffffffffffffffff02"), fields).ok());
  EXPECT_FALSE(layout.split(from_hex("0000ffffffffffffffffffff01"), fields).ok());
}

}  // namespace
}  // namespace strom::format
