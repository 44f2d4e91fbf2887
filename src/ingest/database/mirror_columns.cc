// The mirror's work on columns: altering the target, and converting the source's rows to its schema.
#include "base/display_text.h"
#include "client/admin.h"
#include "ingest/database/mirror.h"

namespace strom::ingest::database {

// Drops the columns that the source table cannot fill. Without `replace`, the target must have nothing to
// lose.
async::Task<Result<model::TableInfo>> Mirror::clear_columns(model::TableInfo target, const SourceTable& table,
                                                            bool replace) {
  model::ColumnChanges changes{.drop = obsolete_columns(target.schema, table)};
  if (!replace) {
    client::Admin admin(worker_.connection());
    const auto counts =
        STROM_CO_TRY(co_await admin.row_counts({target.path, std::nullopt}, worker_.deadline()));
    const bool has_rows = std::ranges::any_of(counts, [](int64_t rows) { return rows > 0; });
    if (has_rows || !changes.empty()) {
      co_return make_error(ErrorCode::kTableAlreadyExist,
                           "table {} already exists and has {}; to replace its content, run {}", target.path,
                           has_rows ? "rows" : "other columns",
                           resync_command(worker_.pipeline(), target.path.table));
    }
  }
  co_return co_await alter_target(worker_, std::move(target), std::move(changes));
}

async::Task<Status> Mirror::alter(model::ColumnChanges changes) {
  if (changes.empty()) co_return Status();
  STROM_CO_TRY(co_await writer_->flush(worker_.deadline()));
  const model::TableInfo altered =
      STROM_CO_TRY(co_await alter_target(worker_, writer_->table(), std::move(changes)));
  mapper_.reset();
  co_return co_await writer_->refresh_schema(altered.schema_id, worker_.deadline());
}

Status Mirror::adopt(std::shared_ptr<const SourceTable> definition) {
  if (definition_) STROM_TRY(check_succession(*definition_, *definition));
  mapper_ = STROM_TRY(RowMapper::make(*definition, schema()));
  definition_ = std::move(definition);
  return {};
}

Status Mirror::convert(SourceRow& row, const SourceTable& table, const RowMapper& mapper, Needed needed) {
  // It concerns an earlier row, and must not be reported with this one's key.
  if (writer_->failure()) return *writer_->failure();
  mapper.convert(row.values);
  for (const InvalidValue& invalid : row.invalid) {
    const model::Pipeline& pipeline = worker_.pipeline();
    const bool in_key = mapper.is_key(invalid.column);
    if (!in_key && needed == Needed::kKey) continue;
    if (!in_key && pipeline.setting(model::pipeline_setting::kOnBadValue) == "null") {
      ++nulled_values_;
      continue;
    }
    const SourceColumn& column = table.columns[invalid.column];
    return make_error(
        ErrorCode::kCorruptRecord,
        "column '{}' of the row with {} is '{}', which {} cannot hold; correct it in the source and run {}{}",
        column.name, key_text(row.values, schema()), excerpt(invalid.text), column.type,
        resync_command(pipeline, writer_->table().path.table),
        in_key
            ? ""
            : fmt::format(", or store null with `strom ingest alter {} --on-bad-value null`", pipeline.name));
  }
  return {};
}

Result<RowMapper> Mirror::page_mapper(const SourceTable& table) const {
  return RowMapper::make(table, schema());
}

}  // namespace strom::ingest::database
