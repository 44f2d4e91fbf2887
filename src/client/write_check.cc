#include "client/write_check.h"

#include <numeric>

#include "client/call.h"
#include "client/log_batch_encoder.h"
#include "format/arrow/value_check.h"
#include "format/batch_limits.h"
#include "rpc/proto/log.pb.h"

namespace strom::client {

namespace {

// A request with one batch is at most this much larger than the batch, apart from its lists of columns.
constexpr size_t kWriteEnvelopeBytes = 512;

}  // namespace

async::Task<Result<size_t>> WriteCheck::request_limit(Connection& connection, model::TablePath path,
                                                      async::Deadline deadline) {
  proto::InitWriterRequest request;
  set_path(request.add_table_path(), path);
  const auto response =
      STROM_CO_TRY(co_await ask_any<rpc::ApiKey::kInitWriter>(connection, std::move(request), deadline));
  co_return response.has_strom_max_request_bytes() ? response.strom_max_request_bytes() : SIZE_MAX;
}

Result<WriteCheck> WriteCheck::make(const model::TableInfo& table, size_t request_limit) {
  RowRouter router = STROM_TRY(RowRouter::make(table));
  WriteCheck check(table, std::move(router), std::min(request_limit, format::kMaxLogBatchBytes));
  std::vector<size_t> nullable(table.schema.columns().size());
  std::iota(nullable.begin(), nullable.end(), 0);
  if (table.has_primary_key()) check.keyed_ = STROM_TRY(KvRowFormat::make(table, nullable));
  check.row_type_ = check.keyed_ != nullptr ? check.keyed_->row_type : table.schema.row_type();
  return check;
}

Result<size_t> WriteCheck::sent_bytes(const format::RowValue& row) const {
  // The leader of a primary-key table writes the row to its changelog in this format.
  const size_t logged =
      table_.options.log_format == model::LogFormat::kArrow
          ? STROM_TRY(format::arrow::check_fields(row_type_, row))
          : STROM_TRY(format::encode_row(format::row_format(table_.options.log_format), row_type_, row))
                .size();
  if (keyed_ != nullptr) {
    KvBatchEncoder batch(keyed_, {});
    STROM_TRY(batch.add(row, format::ChangeType::kUpdateAfter));
    return logged > format::kMaxLogBatchBytes ? logged : batch.value_bytes();
  }
  // Statistics can repeat a value twice. Only a large row is worth compressing for its exact size.
  if (logged < limit_ / 8) return 3 * logged;
  LogBatchEncoder batch(table_, {});
  STROM_TRY(batch.add(row));
  return batch.finish().size();
}

Status WriteCheck::add(std::span<const format::RowValue> rows) {
  for (const format::RowValue& row : rows) {
    if (router_.by_key()) STROM_TRY(router_.bucket(row, 1));
    const size_t bytes = STROM_TRY(sent_bytes(row)) + kWriteEnvelopeBytes + 4 * row.fields.size();
    if (bytes > limit_) {
      return make_error(ErrorCode::kRecordTooLarge,
                        "a row for {} needs a request of {} bytes, the limit is {}; shorten its values{}",
                        table_.path, bytes, limit_,
                        bytes <= format::kMaxLogBatchBytes ? ", or raise netty.server.max-request-size" : "");
    }
    largest_ = std::max(largest_, bytes);
  }
  return {};
}

// A batch is closed by the row that reaches its size, and can be larger than its values.
WriterOptions WriteCheck::fitted(WriterOptions options) const {
  STROM_CHECK(largest_ <= limit_, "a row of {} bytes has passed the limit of {}", largest_, limit_);
  options.batch_bytes = std::min(options.batch_bytes, (limit_ - largest_) / 4 + 1);
  options.request_bytes = std::min(options.request_bytes, limit_ / 2);
  return options;
}

}  // namespace strom::client
