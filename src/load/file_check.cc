#include "load/file_check.h"

#include <set>

#include "load/column_parser.h"
#include "text/progress.h"

namespace strom::load {

namespace {

class RecordCheck {
 public:
  // `router` is null for a table without partitions.
  RecordCheck(ReadContext context, const client::RowRouter* router)
      : notices_(context.notices),
        router_(router),
        parser_(context, router),
        check_(context.columns, router) {}

  // Returns the name of the record's partition.
  Result<std::string> check(RowSource& source) {
    if (router_ == nullptr && source.csv_record()) {
      if (!block_ || block_->full() || block_bytes_ > kMaxBlockBytes) {
        block_ = parser_.make_block();
        block_bytes_ = 0;
      }
      block_bytes_ += STROM_TRY(parser_.add_record(source, *block_));
      return std::string();
    }
    const format::RowValue row = STROM_TRY(source.row());
    STROM_TRY(check_.check(row, notices_));
    if (router_ == nullptr) return std::string();
    return router_->partition(row);
  }

 private:
  static constexpr size_t kMaxBlockBytes = size_t{4} << 20;

  LoadNotices& notices_;
  const client::RowRouter* router_;
  ColumnParser parser_;
  const RowCheck check_;
  std::optional<format::ColumnBlock> block_;
  size_t block_bytes_ = 0;
};

Status check_records(RowSource& source, const FileArguments& arguments, RecordCheck& check,
                     std::optional<size_t> max_partitions) {
  std::set<std::string> partitions;
  text::Progress progress("checked");
  for (uint64_t records = 0;; ++records) {
    if (!STROM_TRY(source.advance())) return {};
    if (records % kRecordsPerProgress == 0) progress.show(records, source.progress());
    if (records < arguments.skip_rows || (arguments.read.skip_bad_rows && !max_partitions)) continue;
    const Result<std::string> partition = check.check(source);
    if (!partition.ok() && !arguments.read.skip_bad_rows) return partition.error();
    if (!partition.ok() || !max_partitions) continue;
    partitions.insert(*partition);
    if (partitions.size() <= *max_partitions) continue;
    return make_error(ErrorCode::kInvalidConfig,
                      "the rows need more than {}; partition by another column, or raise the server's "
                      "max.partition.num",
                      quantity_of(*max_partitions, "partition"));
  }
}

}  // namespace

Status check_file(const InputSet& input, const ColumnMatcher& columns, const model::TableInfo& table,
                  LoadNotices& notices, std::optional<size_t> max_partitions) {
  const client::RowRouter router = STROM_TRY(client::RowRouter::make(table));
  const auto opened = input.read(columns, notices);
  if (!opened.ok()) return in_context(opened.error(), "{}", input.name());
  RowSource& source = **opened;
  RecordCheck check({columns, input.arguments().read, notices}, table.is_partitioned() ? &router : nullptr);
  const Status checked = check_records(source, input.arguments(), check, max_partitions);
  if (checked.ok()) return {};
  return in_context(checked.error(), "{}", input.place_text(source.file_index(), source.position()));
}

}  // namespace strom::load
