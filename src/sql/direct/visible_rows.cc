#include "sql/direct/visible_rows.h"

#include <algorithm>

#include <arrow/type.h>

#include "sql/duckdb_callbacks.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace {

using RowFilterPtr = std::shared_ptr<const RowFilter>;
using ExecInfo = duckdb_v2_scalar_function_exec_info_handle;

constexpr idx_t kFileArgument = 1;
constexpr idx_t kPositionArgument = 2;
constexpr idx_t kFirstKeyArgument = 3;

struct VisibleFunction {
  SqlCatalog& catalog;
  FindRowFilter find;
};

struct VisibleCall {
  SqlCatalog& catalog;
  RowFilterPtr filter;
};

// One argument of a call, in whichever representation DuckDB has chosen.
struct ArgumentView {
  duckdb_v2_vector_view view{};
  bool is_constant = false;

  static Result<ArgumentView> of(ExecInfo info, idx_t index) {
    duckdb_v2_vector_handle vector = nullptr;
    DUCKDB_V2_VECTOR_TYPE kind{};
    STROM_TRY(STROM_DUCKDB_CALL(scalar_function_exec_get_arg, info, index, &vector));
    STROM_TRY(STROM_DUCKDB_CALL(vector_get_vector_type, vector, &kind));
    // The file's index is read as a constant. Other constants are rare.
    ArgumentView argument{.is_constant = kind == DUCKDB_V2_VECTOR_TYPE_CONSTANT && index == kFileArgument};
    if (kind == DUCKDB_V2_VECTOR_TYPE_OTHER ||
        (kind == DUCKDB_V2_VECTOR_TYPE_CONSTANT && !argument.is_constant))
      STROM_TRY(STROM_DUCKDB_CALL(vector_flatten, vector));
    STROM_TRY(STROM_DUCKDB_CALL(vector_get_view, vector, &argument.view));
    return argument;
  }

  size_t at(size_t row) const { return is_constant ? 0 : view.sel != nullptr ? view.sel[row] : row; }
  bool is_null(size_t row) const {
    return view.validity != nullptr && (view.validity[at(row) / 64] >> (at(row) % 64) & 1) == 0;
  }
  uint64_t number(size_t row) const { return static_cast<const uint64_t*>(view.data)[at(row)]; }
};

std::string_view text_at(const ArgumentView& argument, size_t row) {
  if (argument.is_null(row)) return {};
  const auto& text = static_cast<const duckdb_v2_bytes*>(argument.view.data)[argument.at(row)].value;
  const bool is_inlined = text.inlined.length <= sizeof(text.inlined.inlined);
  return {is_inlined ? text.inlined.inlined : text.pointer.ptr, text.inlined.length};
}

// Returns DuckDB's values as KeySet has those of the Arrow type.
columnar::KeyValues key_values(const ArgumentView& argument, const arrow::DataType& type, size_t rows) {
  columnar::KeyValues values;
  const arrow::Type::type id = type.id();
  if (id == arrow::Type::STRING || id == arrow::Type::BINARY || id == arrow::Type::FIXED_SIZE_BINARY) {
    values.bytes.resize(rows);
    for (size_t row = 0; row < rows; ++row) values.bytes[row] = text_at(argument, row);
  } else if (id == arrow::Type::DECIMAL128) {
    constexpr size_t kWidth = sizeof(duckdb_v2_hugeint_t);
    values.bytes.resize(rows);
    for (size_t row = 0; row < rows; ++row)
      values.bytes[row] = {static_cast<const char*>(argument.view.data) + (argument.at(row) * kWidth),
                           kWidth};
  } else {
    const size_t width = id == arrow::Type::BOOL ? 1 : static_cast<size_t>(type.byte_width());
    values.append_integers(argument.view.data, width, argument.view.sel, rows);
  }
  if (id == arrow::Type::TIMESTAMP) {
    // DuckDB has only microseconds for a timestamp with a zone.
    const auto& timestamp = static_cast<const arrow::TimestampType&>(type);
    if (!timestamp.timezone().empty() && timestamp.unit() == arrow::TimeUnit::MILLI) {
      for (int64_t& value : values.integers) value /= 1000;
    }
  }
  return values;
}

// Calls `hide(file, first, end)` for each run of rows from one file of the filter.
template <class Hide>
void for_each_file(const RowFilter& filter, const ArgumentView& files, size_t rows, Hide hide) {
  for (size_t first = 0, end = 0; first < rows; first = end) {
    const uint64_t index = files.number(first);
    end = files.is_constant ? rows : first + 1;
    while (end < rows && files.number(end) == index) ++end;
    if (index < filter.files.size()) hide(filter.files[index], first, end);
  }
}

Status hide_changed_rows(ExecInfo info, const RowFilter& filter, const ArgumentView& files, size_t rows,
                         bool* visible) {
  std::vector<ArgumentView> arguments;
  std::vector<columnar::KeyValues> keys;
  for (size_t i = 0; i < filter.key.size(); ++i) {
    arguments.push_back(STROM_TRY(ArgumentView::of(info, kFirstKeyArgument + i)));
    keys.push_back(key_values(arguments.back(), *filter.key[i].type, rows));
  }
  for_each_file(filter, files, rows, [&](const RowFilter::File& file, size_t first, size_t end) {
    if (file.changed_keys != nullptr) file.changed_keys->probe(keys, first, end, visible);
  });
  // Another engine may have written a null key, which equals no changed one.
  for (const ArgumentView& argument : arguments) {
    for (size_t row = 0; argument.view.validity != nullptr && row < rows; ++row)
      visible[row] = visible[row] || argument.is_null(row);
  }
  return {};
}

Status mark_visible_rows(ExecInfo info, const RowFilter& filter) {
  idx_t rows = 0;
  duckdb_v2_vector_handle result = nullptr;
  void* data = nullptr;
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_exec_get_row_count, info, &rows));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_exec_get_result, info, &result));
  STROM_TRY(STROM_DUCKDB_CALL(vector_get_data_mutable, result, &data));
  bool* visible = static_cast<bool*>(data);
  std::fill_n(visible, rows, true);
  const ArgumentView files = STROM_TRY(ArgumentView::of(info, kFileArgument));
  bool has_keys = false;
  bool has_deletes = false;
  for_each_file(filter, files, rows, [&](const RowFilter::File& file, size_t, size_t) {
    has_keys |= file.changed_keys != nullptr;
    has_deletes |= file.deleted != nullptr;
  });
  if (has_keys) STROM_TRY(hide_changed_rows(info, filter, files, rows, visible));
  if (!has_deletes) return {};
  const ArgumentView positions = STROM_TRY(ArgumentView::of(info, kPositionArgument));
  for_each_file(filter, files, rows, [&](const RowFilter::File& file, size_t first, size_t end) {
    if (file.deleted == nullptr) return;
    const std::vector<bool>& deleted = *file.deleted;
    const size_t size = deleted.size();
    for (size_t row = first; row < end; ++row) {
      const uint64_t position = positions.number(row);
      if (position < size && deleted[position]) visible[row] = false;
    }
  });
  return {};
}

// The arguments are read as raw memory, so their types must be those of the filter, whoever wrote the call.
Result<bool> has_key_types(duckdb_v2_function_bind_info_handle info, const RowFilter& filter) {
  idx_t count = 0;
  STROM_TRY(STROM_DUCKDB_CALL(function_bind_get_arg_count, info, nullptr, &count, nullptr, nullptr));
  if (count != filter.key.size()) return false;
  for (idx_t i = 0; i < count; ++i) {
    auto type = STROM_DUCKDB_OWNER(logical_type);
    STROM_TRY(STROM_DUCKDB_CALL(function_bind_get_arg_type, info, kFirstKeyArgument + i, type.out()));
    const DuckdbField field{.type = type.get()};
    if (STROM_TRY(field.type_name()) != filter.key[i].duckdb_type) return false;
  }
  return true;
}

Status bind_visible(const VisibleFunction& function, duckdb_v2_function_bind_info_handle info,
                    duckdb_v2_scalar_function_bind_info_handle result) {
  RowFilterPtr filter = function.find(STROM_TRY(string_argument(info, 0)));
  if (filter == nullptr || !STROM_TRY(has_key_types(info, *filter)))
    return make_error(kQueryInvalid, "{} is for Strom's own use", kVisibleFunction);
  return set_state(STROM_DUCKDB(scalar_function_bind_set_bind_data), result,
                   std::make_unique<VisibleCall>(VisibleCall{function.catalog, std::move(filter)}));
}

void on_visible_bind(duckdb_v2_function_bind_info_handle info,
                     duckdb_v2_scalar_function_bind_info_handle result, duckdb_v2_context_handle,
                     DuckdbErrorOut error) {
  const auto& function = state_of<VisibleFunction>(STROM_DUCKDB(function_bind_get_user_data), info);
  report(bind_visible(function, info, result), function.catalog, error);
}

void on_visible_chunk(ExecInfo info, duckdb_v2_context_handle, DuckdbErrorOut error) {
  const auto& call = state_of<VisibleCall>(STROM_DUCKDB(scalar_function_exec_get_bind_data), info);
  report(mark_visible_rows(info, *call.filter), call.catalog, error);
}

Status declare_visible_signature(duckdb_v2_factory_handle factory,
                                 duckdb_v2_scalar_function_handle function) {
  duckdb_v2_function_signature_handle signature = nullptr;
  auto type = STROM_DUCKDB_OWNER(logical_type);
  const auto make_type = [&](DUCKDB_V2_LOGICAL_TYPE_ID id) {
    return STROM_DUCKDB_CALL(factory_create_type_from_id, factory, id, nullptr, nullptr, idx_t{0},
                             type.out());
  };
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_get_signature, function, &signature));
  for (const auto& [name, id] : {std::pair("number", DUCKDB_V2_LOGICAL_TYPE_ID_VARCHAR),
                                 std::pair("file", DUCKDB_V2_LOGICAL_TYPE_ID_UBIGINT),
                                 std::pair("position", DUCKDB_V2_LOGICAL_TYPE_ID_BIGINT),
                                 std::pair("key", DUCKDB_V2_LOGICAL_TYPE_ID_ANY)}) {
    const duckdb_v2_str text = duckdb_text(name);
    STROM_TRY(make_type(id));
    STROM_TRY(STROM_DUCKDB_CALL(function_signature_add_parameter, signature, &text, type.get(), nullptr,
                                id == DUCKDB_V2_LOGICAL_TYPE_ID_ANY
                                    ? DUCKDB_V2_FUNCTION_PARAMETER_KIND_POSITIONAL_VARIADIC
                                    : DUCKDB_V2_FUNCTION_PARAMETER_KIND_POSITIONAL_ONLY));
  }
  STROM_TRY(make_type(DUCKDB_V2_LOGICAL_TYPE_ID_BOOLEAN));
  return STROM_DUCKDB_CALL(function_signature_set_return_type, signature, type.get());
}

}  // namespace

Status register_visible_function(duckdb_v2_connection_handle connection, SqlCatalog& catalog,
                                 FindRowFilter find) {
  const duckdb_v2_str name = duckdb_text(kVisibleFunction);
  duckdb_v2_factory_handle factory = nullptr;
  auto function = STROM_DUCKDB_OWNER(scalar_function);
  STROM_TRY(STROM_DUCKDB_CALL(connection_get_factory, connection, &factory));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_create, factory, function.out()));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_set_name, function.get(), &name));
  STROM_TRY(declare_visible_signature(factory, function.get()));
  // Strings are compared as bytes, whatever the default collation. DuckDB does not push other filters past
  // one that may fail.
  for (const auto& [key, value] : {std::pair(DUCKDB_V2_FUNCTION_PROPERTY_COLLATION_HANDLING,
                                             DUCKDB_V2_FUNCTION_PROPERTY_COLLATION_HANDLING_IGNORE),
                                   std::pair(DUCKDB_V2_FUNCTION_PROPERTY_NULL_HANDLING,
                                             DUCKDB_V2_FUNCTION_PROPERTY_NULL_HANDLING_SPECIAL),
                                   std::pair(DUCKDB_V2_FUNCTION_PROPERTY_FALLIBILITY,
                                             DUCKDB_V2_FUNCTION_PROPERTY_FALLIBILITY_INFALLIBLE)})
    STROM_TRY(STROM_DUCKDB_CALL(scalar_function_set_property, function.get(), key, value));
  STROM_TRY(set_state(STROM_DUCKDB(scalar_function_set_user_data), function.get(),
                      std::make_unique<VisibleFunction>(VisibleFunction{catalog, std::move(find)})));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_set_bind_callback, function.get(), on_visible_bind));
  STROM_TRY(STROM_DUCKDB_CALL(scalar_function_set_exec_callback, function.get(), on_visible_chunk));
  return STROM_DUCKDB_CALL(connection_register_scalar_function, connection, function.get());
}

}  // namespace strom::sql
