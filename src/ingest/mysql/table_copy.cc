#include "ingest/mysql/table_copy.h"

#include <fmt/ranges.h>

#include "base/contains.h"
#include "codec/compression.h"
#include "ingest/mysql/row_builder.h"
#include "ingest/mysql/selection.h"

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

std::string order_signature(const CatalogTable& table, const std::vector<KeyPart>& key) {
  std::string order;
  for (const KeyPart& part : key) {
    const CatalogColumn& column = table.columns[part.column];
    order +=
        fmt::format("{} {} {} {},", column.name, column.declared_type, column.collation, part.descending);
  }
  return std::to_string(codec::crc32(as_bytes(order)));
}

class PageReader {
 public:
  PageReader(Connection& connection, const CatalogTable& present, const Selection& selection,
             size_t max_bytes)
      : connection_(connection),
        present_(present),
        selection_(selection),
        key_(present.key_index.empty() ? present.key : present.unique_indexes.at(present.key_index).parts),
        max_bytes_(max_bytes) {}

  Result<CopyPage> read(std::span<const std::string> after) && {
    // If the order has changed, the copy starts over. Copying a row twice does no harm.
    const std::string signature = order_signature(present_, key_);
    if (after.size() == kCursorHeaderFields + key_.size() && after[0] == signature) {
      limit_ = std::max<size_t>(1, parse_number<size_t>(after[1]).value_or(1));
      // After (a, b) come the rows with the same a and a later b, then those with a later a. Each is one
      // range of the index, whereas the servers scan the whole index for a comparison of rows.
      for (size_t parts = key_.size(); parts > 0 && !full(); --parts)
        STROM_TRY(fetch(after.subspan(kCursorHeaderFields, parts)));
    } else {
      STROM_TRY(fetch({}));
    }

    CopyPage page{.last = !full()};
    if (rows_ == 0) return page;
    if (present_.key_origin == KeyOrigin::kNamed) STROM_TRY(check_named_key());
    const size_t next_limit =
        std::clamp<size_t>(rows_ * max_bytes_ / bytes_ * 9 / 10, 1, rows_ * kPageGrowth);
    page.last_key = {signature, std::to_string(next_limit)};
    for (const auto& cell : key_of(rows_ - 1)) page.last_key.push_back(cell.value_or(""));
    page.rows.reserve(rows_);
    for (size_t row = 0; row < rows_; ++row)
      page.rows.push_back(STROM_TRY(selection_.convert(std::span(cells_).subspan(row * width()))));
    return page;
  }

 private:
  bool full() const { return rows_ >= limit_ || bytes_ > max_bytes_; }

  size_t width() const { return selection_.columns().size() + key_.size(); }
  std::vector<OwnedCell> key_of(size_t row) const {
    const auto cells = std::span(cells_).subspan(row * width(), width()).last(key_.size());
    return {cells.begin(), cells.end()};
  }

  std::string select(std::string_view condition) const {
    std::string list = selection_.sql();
    for (const KeyPart& part : key_) list += ", " + key_expression(present_.columns[part.column]);
    return fmt::format("SELECT {} FROM {} WHERE {}", list, present_.from_clause(), condition);
  }

  // The source need not enforce a key that the user has named, and rows that share one must not go unnoticed.
  Status check_named_key() {
    Error invalid = make_error(kTableBroken,
                               "the columns that --key names have NULL or duplicate values in the "
                               "source; correct the rows or the key");
    std::set<std::vector<OwnedCell>> keys;
    for (size_t row = 0; row < rows_; ++row) {
      if (contains(key_of(row), OwnedCell()) || !keys.insert(key_of(row)).second) return invalid;
    }
    if (!present_.key_index.empty() || !full()) return {};
    // The next page starts after all keys that equal the last in its collation, so this one must have them.
    std::string condition = "TRUE";
    const std::vector<OwnedCell> last = key_of(rows_ - 1);
    for (size_t i = 0; i < key_.size(); ++i) {
      const CatalogColumn& column = present_.columns[key_[i].column];
      condition +=
          fmt::format(" AND {} = {}", order_expression(column), STROM_TRY(key_literal(column, *last[i])));
    }
    std::set<std::vector<OwnedCell>> ties;
    bool unique = true;
    STROM_TRY(connection_.for_each_row(select(condition), [&](Connection::Cells cells) {
      const auto own = cells.last(std::min(cells.size(), key_.size()));
      const std::vector<OwnedCell> key(own.begin(), own.end());
      unique = unique && cells.size() == width() && ties.insert(key).second;
      if (unique && !keys.contains(key)) add_row(cells);
    }));
    return unique ? Status() : invalid;
  }

  void add_row(Connection::Cells cells) {
    ++rows_;
    bytes_ += sizeof(SourceRow);
    for (const auto& cell : cells) {
      bytes_ += sizeof(format::Value) + cell.value_or("").size();
      cells_.emplace_back(cell);
    }
  }

  // Fetches rows that equal `prefix` except in its last part, where they follow it.
  Status fetch(std::span<const std::string> prefix) {
    std::string condition = "TRUE";
    std::vector<std::string> order;
    for (size_t i = 0; i < key_.size(); ++i) {
      const auto [index, descending] = key_[i];
      const std::string name = order_expression(present_.columns[index]);
      const bool fixed = i + 1 < prefix.size();
      if (!fixed) order.push_back(name + (descending ? " DESC" : ""));
      if (i >= prefix.size()) continue;
      const char follows = descending ? '<' : '>';
      // NULL comes last in a descending order, and check_named_key() must meet it.
      const bool nulls_follow = !fixed && descending && present_.columns[index].nullable;
      condition += fmt::format(" AND ({} {} {}{})", name, fixed ? '=' : follows,
                               STROM_TRY(key_literal(present_.columns[index], prefix[i])),
                               nulls_follow ? fmt::format(" OR {} IS NULL", name) : "");
    }
    const std::string sql =
        fmt::format("{} ORDER BY {} LIMIT {}", select(condition), fmt::join(order, ", "), limit_ - rows_);
    STROM_TRY(connection_.for_each_row(sql, [&](Connection::Cells cells) {
      if (!full()) add_row(cells);
    }));
    if (cells_.size() != rows_ * width())
      return make_error(ErrorCode::kNetwork, "the source returned other columns than the copy selected");
    return {};
  }

  Connection& connection_;
  const CatalogTable& present_;
  const Selection& selection_;
  const std::vector<KeyPart>& key_;  // in the order of its index
  size_t max_bytes_;
  size_t limit_ = kFirstPageRows;
  size_t rows_ = 0;
  size_t bytes_ = 0;
  std::vector<OwnedCell> cells_;  // for each row, those of the selection and then of the key
};

}  // namespace

Result<CopyPage> read_copy_page(Connection& connection, ServerCatalog& catalog, const SourceTable& table,
                                const std::vector<std::string>& after, size_t max_bytes) {
  CopyPage page;
  const auto read = [&](const CatalogTable& present, const Selection& selection) -> Status {
    page = STROM_TRY(PageReader(connection, present, selection, max_bytes).read(after));
    return {};
  };
  // While the table is locked, its pages are empty and the other tables go on.
  STROM_TRY(with_selection(connection, catalog, table, read));
  return page;
}

}  // namespace strom::ingest::mysql
