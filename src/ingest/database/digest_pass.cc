// The quick verification of a primary-key table. It reads the source and then scans the target, which costs
// much less than a lookup per row. It can only show that both are equal, and otherwise abandons the table to
// the pass of keys.
#include "ingest/database/pass.h"

namespace strom::ingest::database {

namespace {

class DigestPass final : public Pass {
 public:
  DigestPass(Context& context, Table& table, bool full_speed) : Pass(context, table, full_speed) {}

 private:
  async::Task<Status> advance() override;
  bool has_batch() const override { return read_all_; }
  async::Task<Status> read_page();

  std::optional<model::SchemaId> schema_;  // of the target, when the digest began
  SourceTable wanted_;                     // as `page_` was read
  CopyPage page_;                          // The digest lacks its rows.
  bool read_all_ = false;
};

async::Task<Status> DigestPass::advance() {
  STROM_CHECK(kind_ == Kind::kVerification, "a digest names no difference, so it cannot repair one");
  std::optional<RowDigest>& digest = mirror_.digest();
  if (!schema_) {
    schema_ = mirror_.writer().table().schema_id;
    table_.pass.value().redefined = false;
    digest.emplace(mirror_.schema());
  }
  if (!digest || digest->gave_up() || !table_.following() || table_.columns.settles_at ||
      table_.pass.value().redefined || schema_ != mirror_.writer().table().schema_id)
    co_return end(event::PassAbandoned{});
  if (!read_all_) co_return co_await read_page();
  if (!page_.rows.empty())
    co_return from_target(mirror_.digest_source(wanted_, std::exchange(page_.rows, {})));
  step_ = Step::kCounting;
  // A scan does not survive a new leader. The pass of keys does, and meets any lasting error again.
  const Result<std::optional<size_t>> rows = co_await mirror_.digest_target();
  if (rows.ok() && *rows) {
    scanned_.keys += static_cast<int64_t>(**rows);
    co_return Status();
  }
  co_return rows.ok() && digest && digest->proves_equal() ? finish() : end(event::PassAbandoned{});
}

// The last page is digested while the source reads the next.
async::Task<Status> DigestPass::read_page() {
  if (findings_.compared == 0) STROM_CO_TRY(co_await ask_paced(&Source::await_visible));
  SourceTable wanted = table_.described;
  auto reading =
      async::start(worker_.loop(), ask_paced(&Source::copy_page, wanted, page_.last_key, page_bytes()));
  const Status digested =
      page_.rows.empty() ? Status() : mirror_.digest_source(wanted_, std::exchange(page_.rows, {}));
  Result<CopyPage> read = co_await reading.join();
  STROM_CO_TRY(from_target(digested));
  std::optional<CopyPage> page = STROM_CO_TRY(co_await accept_page(std::move(read)));
  if (!page) co_return Status();
  if (page->rows.empty() && !page->last) {
    retry_read();
    co_return Status();
  }
  blocked_reads_ = 0;
  findings_.compared += std::ssize(page->rows);
  wanted_ = std::move(wanted);
  page_ = *std::move(page);
  if (!page_.last) co_return Status();
  position_ = STROM_CO_TRY(co_await ask_paced(&Source::current_position));
  read_all_ = true;
  co_return Status();
}

}  // namespace

std::unique_ptr<Pass> Pass::of_digest(Context& context, Table& table, bool full_speed) {
  return std::make_unique<DigestPass>(context, table, full_speed);
}

}  // namespace strom::ingest::database
