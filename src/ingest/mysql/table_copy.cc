#include "ingest/mysql/table_copy.h"

#include <fmt/ranges.h>

#include "codec/compression.h"
#include "ingest/mysql/row_builder.h"

namespace strom::ingest::mysql {
namespace {

constexpr size_t kFirstPageRows = 4;
constexpr size_t kPageGrowth = 8;
constexpr size_t kCursorHeaderFields = 2;

// Returns what the copy sorts and compares. For two types, comparisons disagree with the index, so that pages
// would miss rows: a SET is compared as a double, and MariaDB pads a CHAR with a NO PAD collation only in the
// index.
std::string order_expression(const CatalogColumn& column) {
  std::string name = "t." + quote_name(column.name);
  if (column.kind == ColumnKind::kSet) return fmt::format("CAST({} AS UNSIGNED)", name);
  if (column.declared_type.starts_with("char(") && column.collation.contains("_nopad_"))
    return fmt::format("CAST({} AS BINARY)", name);
  return name;
}

std::string key_expression(const Column& column) {
  const bool sorts_by_number = column.kind == ColumnKind::kEnum || column.kind == ColumnKind::kSet;
  return sorts_by_number ? fmt::format("CAST({} AS UNSIGNED)", quote_name(column.name))
                         : select_expression(column);
}

// Returns a literal that compares with the column as its index does.
Result<std::string> key_literal(const Column& column, const std::string& cell) {
  using enum ColumnKind;
  switch (column.kind) {
    case kText:
    case kBytes:
      return string_literal(cell, column.charset->name());
    case kInteger:
    case kYear:
    case kBit:
    case kDecimal:
    case kEnum:
    case kSet:
    case kFloat:
    case kDouble:
      if (!parse_number<double>(cell))
        return make_error(kTableBroken, "the copy's position in column {} is not a number", column.name);
      return (column.kind == kFloat || column.kind == kDouble) && !cell.contains('e') ? cell + "e0" : cell;
    default:
      return string_literal(cell);
  }
}

std::string order_signature(const CatalogTable& table) {
  std::string order;
  for (const KeyPart& part : table.key) {
    const CatalogColumn& column = table.columns[part.column];
    order +=
        fmt::format("{} {} {} {},", column.name, column.declared_type, column.collation, part.descending);
  }
  return std::to_string(codec::crc32(as_bytes(order)));
}

class PageReader {
 public:
  PageReader(Connection& connection, const CatalogTable& present, const SourceTable& wanted, size_t max_bytes)
      : connection_(connection), present_(present), wanted_(wanted), max_bytes_(max_bytes) {}

  Result<CopyPage> read(std::span<const std::string> after) && {
    STROM_TRY(match_columns());
    // If the order has changed, the copy starts over. Copying a row twice does no harm.
    const std::string signature = order_signature(present_);
    if (after.size() == kCursorHeaderFields + present_.key.size() && after[0] == signature) {
      limit_ = std::max<size_t>(1, parse_number<size_t>(after[1]).value_or(1));
      // After (a, b) come the rows with the same a and a later b, then those with a later a. Each is one
      // range of the index, whereas the servers scan the whole index for a comparison of rows.
      for (size_t parts = present_.key.size(); parts > 0 && !full(); --parts)
        STROM_TRY(fetch(after.subspan(kCursorHeaderFields, parts)));
    } else {
      STROM_TRY(fetch({}));
    }

    CopyPage page{.last = !full()};
    if (rows_ == 0) return page;
    const size_t next_limit =
        std::clamp<size_t>(rows_ * max_bytes_ / bytes_ * 9 / 10, 1, rows_ * kPageGrowth);
    page.last_key = {signature, std::to_string(next_limit)};
    for (const auto& cell : std::span(cells_).last(present_.key.size()))
      page.last_key.push_back(cell.value_or(""));
    page.rows.reserve(rows_);
    for (size_t row = 0; row < rows_; ++row) page.rows.push_back(STROM_TRY(convert(row)));
    return page;
  }

 private:
  bool full() const { return rows_ >= limit_ || bytes_ > max_bytes_; }

  Status match_columns() {
    for (const SourceColumn& wanted : wanted_.columns) {
      const auto found = std::ranges::find(present_.columns, wanted.name, &CatalogColumn::name);
      if (found == present_.columns.end() || target_type(*found) != wanted.type) {
        return make_error(kTableBroken, "column {} was dropped or changed during the copy", wanted.name);
      }
      columns_.push_back(&*found);
      expressions_.push_back(select_expression(*found));
    }
    if (present_.key.empty()) return make_error(kTableBroken, "the primary key was dropped during the copy");
    for (const KeyPart& part : present_.key)
      expressions_.push_back(key_expression(present_.columns[part.column]));
    return {};
  }

  // Fetches rows that equal `prefix` except in its last part, where they follow it.
  Status fetch(std::span<const std::string> prefix) {
    std::string condition = "TRUE";
    std::vector<std::string> order;
    for (size_t i = 0; i < present_.key.size(); ++i) {
      const auto [index, descending] = present_.key[i];
      const std::string name = order_expression(present_.columns[index]);
      const bool fixed = i + 1 < prefix.size();
      if (!fixed) order.push_back(name + (descending ? " DESC" : ""));
      if (i >= prefix.size()) continue;
      const char follows = descending ? '<' : '>';
      condition += fmt::format(" AND {} {} {}", name, fixed ? '=' : follows,
                               STROM_TRY(key_literal(present_.columns[index], prefix[i])));
    }
    const std::string sql = fmt::format(
        "SELECT {} FROM {} t FORCE INDEX (PRIMARY) WHERE {} ORDER BY {} LIMIT {}",
        fmt::join(expressions_, ", "), wanted_.id, condition, fmt::join(order, ", "), limit_ - rows_);
    // The cells are converted afterwards, because a Charset may need the connection.
    STROM_TRY(connection_.for_each_row(sql, [&](Connection::Cells cells) {
      if (full()) return;
      ++rows_;
      bytes_ += sizeof(SourceRow);
      for (const auto& cell : cells) {
        bytes_ += sizeof(format::Value) + cell.value_or("").size();
        cells_.emplace_back(cell);
      }
    }));
    if (cells_.size() != rows_ * expressions_.size())
      return make_error(ErrorCode::kNetwork, "the source returned other columns than the copy selected");
    return {};
  }

  Result<SourceRow> convert(size_t index) {
    RowBuilder row(columns_.size());
    for (size_t i = 0; i < columns_.size(); ++i) {
      const auto cell = std::move(cells_[index * expressions_.size() + i]);
      if (cell) {
        STROM_TRY(row.add_selected(*columns_[i], wanted_.columns[i].type, *cell));
      } else {
        row.add(nullptr);
      }
    }
    return std::move(row).finish();
  }

  Connection& connection_;
  const CatalogTable& present_;
  const SourceTable& wanted_;
  size_t max_bytes_;
  std::vector<const Column*> columns_;    // one per column of `wanted_`
  std::vector<std::string> expressions_;  // for these, and then for the key
  size_t limit_ = kFirstPageRows;
  size_t rows_ = 0;
  size_t bytes_ = 0;
  std::vector<std::optional<std::string>> cells_;
};

}  // namespace

Result<CopyPage> read_copy_page(Connection& connection, ServerCatalog& catalog, const SourceTable& table,
                                const std::vector<std::string>& after, size_t max_bytes) {
  CopyPage page;
  const Status read = connection.with_fixed_definition(table.name, [&]() -> Status {
    const CatalogTable present = STROM_TRY(catalog.table(table.name));
    page = STROM_TRY(PageReader(connection, present, table, max_bytes).read(after));
    return {};
  });
  // While the table is locked, its pages are empty and the other tables go on.
  if (!read.ok() && read.code() != ErrorCode::kRequestTimeOut) return read.error();
  return page;
}

}  // namespace strom::ingest::mysql
