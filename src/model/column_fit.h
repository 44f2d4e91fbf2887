// The rules by which pipelines and file loads adapt a table's columns to their input. Pure; any thread.
// Described in docs/reference/ingest.md and docs/formats/input-files.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/schema.h"

namespace strom::model {

inline constexpr size_t kMaxEvolvedColumns = 1000;

enum class Fit : uint8_t {
  kSame,
  kConverts,  // The conversion may refuse a value.
  kWidens,    // The column must get the field's type first.
  kNone,
};
Fit fit_of(const DataType& field, const DataType& column);

// Returns the type that must replace a column of integers or decimals, or of arrays of them, to hold the
// field.
std::optional<DataType> rescaled_type(const DataType& field, const DataType& column);

// Fails with kCorruptRecord if these columns cannot be added.
Status check_new_columns(const Schema& schema, const std::vector<std::string>& names);

// A column that cannot be widened is replaced. Its successor is added and filled under this name.
std::string successor_of(const std::string& column);
// Returns the unused name, such as price__old, that a column gets when its successor takes over.
std::string replaced_name(const Schema& schema, const std::string& column);
bool is_replaced_name(std::string_view name);

}  // namespace strom::model
