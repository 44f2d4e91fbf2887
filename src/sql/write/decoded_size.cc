#include "sql/write/decoded_size.h"

#include <algorithm>

#include <arrow/api.h>
#include <arrow/extension_type.h>

namespace strom::sql {

namespace {

constexpr int64_t kBytesPerDecodedValue = 32;

// Each function returns false once the budget is exceeded.
class DecodingBudget {
 public:
  explicit DecodingBudget(int64_t bytes) : left_(bytes) {}

  bool charge(const arrow::Array& array, int64_t first, int64_t count) {
    if (count > left_ / kBytesPerDecodedValue) return false;
    left_ -= count * kBytesPerDecodedValue;
    switch (array.type_id()) {
      case arrow::Type::STRING:
      case arrow::Type::BINARY:
        return strings(static_cast<const arrow::BinaryArray&>(array), first, count);
      case arrow::Type::LARGE_STRING:
      case arrow::Type::LARGE_BINARY:
        return strings(static_cast<const arrow::LargeBinaryArray&>(array), first, count);
      case arrow::Type::STRING_VIEW:
      case arrow::Type::BINARY_VIEW:
        return strings(static_cast<const arrow::BinaryViewArray&>(array), first, count);
      case arrow::Type::FIXED_SIZE_BINARY:
        return strings(static_cast<const arrow::FixedSizeBinaryArray&>(array), first, count);
      case arrow::Type::LIST:
      case arrow::Type::MAP:
        return lists(static_cast<const arrow::ListArray&>(array), first, count);
      case arrow::Type::LARGE_LIST:
        return lists(static_cast<const arrow::LargeListArray&>(array), first, count);
      case arrow::Type::LIST_VIEW:
        return lists(static_cast<const arrow::ListViewArray&>(array), first, count);
      case arrow::Type::LARGE_LIST_VIEW:
        return lists(static_cast<const arrow::LargeListViewArray&>(array), first, count);
      case arrow::Type::FIXED_SIZE_LIST:
        return lists(static_cast<const arrow::FixedSizeListArray&>(array), first, count);
      case arrow::Type::STRUCT:
        return std::ranges::all_of(
            static_cast<const arrow::StructArray&>(array).fields(),
            [&](const std::shared_ptr<arrow::Array>& field) { return charge(*field, first, count); });
      case arrow::Type::EXTENSION:
        return charge(*static_cast<const arrow::ExtensionArray&>(array).storage(), first, count);
      case arrow::Type::DICTIONARY:
        return entries(static_cast<const arrow::DictionaryArray&>(array), first, count);
      case arrow::Type::RUN_END_ENCODED:
        return runs(static_cast<const arrow::RunEndEncodedArray&>(array), first, count);
      default:
        return true;
    }
  }

 private:
  template <class Strings>
  bool strings(const Strings& array, int64_t first, int64_t count) {
    for (int64_t row = first; row < first + count && left_ >= 0; ++row) {
      if (array.IsValid(row)) left_ -= static_cast<int64_t>(array.GetView(row).size());
    }
    return left_ >= 0;
  }

  template <class Lists>
  bool lists(const Lists& array, int64_t first, int64_t count) {
    for (int64_t row = first; row < first + count; ++row) {
      if (array.IsValid(row) && !charge(*array.values(), array.value_offset(row), array.value_length(row)))
        return false;
    }
    return true;
  }

  bool entries(const arrow::DictionaryArray& array, int64_t first, int64_t count) {
    const arrow::Array& dictionary = *array.dictionary();
    // A dictionary of views is copied as a whole before it is decoded.
    if (dictionary.type_id() == arrow::Type::STRING_VIEW &&
        !DecodingBudget(kMaxDecodedRowBytes).charge(dictionary, 0, dictionary.length()))
      return false;
    for (int64_t row = first; row < first + count; ++row) {
      if (array.IsValid(row) && !charge(dictionary, array.GetValueIndex(row), 1)) return false;
    }
    return true;
  }

  bool runs(const arrow::RunEndEncodedArray& array, int64_t first, int64_t count) {
    for (int64_t row = first; row < first + count; ++row) {
      const std::shared_ptr<arrow::Array> one = array.Slice(row, 1);
      if (!charge(*array.values(), static_cast<const arrow::RunEndEncodedArray&>(*one).FindPhysicalOffset(),
                  1))
        return false;
    }
    return true;
  }

  int64_t left_;
};

}  // namespace

bool decodes_within(const arrow::RecordBatch& batch, int64_t max_bytes) {
  DecodingBudget budget(max_bytes);
  return std::ranges::all_of(batch.columns(), [&](const std::shared_ptr<arrow::Array>& column) {
    return budget.charge(*column, 0, batch.num_rows());
  });
}

}  // namespace strom::sql
