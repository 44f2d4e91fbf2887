#include "ingest/mysql/selection.h"

#include "ingest/mysql/row_builder.h"
#include "ingest/mysql/visibility.h"

namespace strom::ingest::mysql {

std::optional<Selection> Selection::match(const CatalogTable& present, const SourceTable& wanted) {
  Selection selection;
  selection.wanted_ = &wanted;
  for (const SourceColumn& column : wanted.columns) {
    const auto found = std::ranges::find(present.columns, column.name, &CatalogColumn::name);
    if (found == present.columns.end() || target_type(*found) != column.type) return std::nullopt;
    selection.columns_.push_back(&*found);
  }
  return selection;
}

std::string Selection::sql() const {
  std::string list;
  for (const CatalogColumn* column : columns_)
    list.append(list.empty() ? "" : ", ").append(select_expression(*column));
  return list;
}

Result<SourceRow> Selection::convert(std::span<OwnedCell> cells) const {
  if (cells.size() < columns_.size())
    return make_error(ErrorCode::kNetwork, "the source returned fewer columns than were selected");
  RowBuilder row(columns_.size());
  for (size_t i = 0; i < columns_.size(); ++i) {
    if (const OwnedCell cell = std::move(cells[i])) {
      STROM_TRY(row.add_selected(*columns_[i], wanted_->columns[i].type, *cell));
    } else {
      row.add(nullptr);
    }
  }
  return std::move(row).finish();
}

Status with_selection(Connection& connection, ServerCatalog& catalog, const SourceTable& wanted,
                      const std::function<Status(const CatalogTable&, const Selection&)>& action) {
  bool ran = false;
  Status status = connection.with_fixed_definition(wanted.name, [&]() -> Status {
    const CatalogTable present = STROM_TRY(catalog.table(wanted.name));
    const auto selection = Selection::match(present, wanted);
    ran = selection && !present.key.empty();
    return ran ? action(present, *selection) : Status();
  });
  const bool changed = !ran && (status.ok() || status.code() == kTableBroken);
  return changed || status.code() == ErrorCode::kRequestTimeOut ? pause_briefly(connection) : status;
}

}  // namespace strom::ingest::mysql
