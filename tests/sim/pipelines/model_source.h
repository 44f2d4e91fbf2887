// ModelSource: one connection to a ModelDatabase. No call blocks, and pages and batches have random sizes.
#pragma once

#include <deque>

#include "tests/sim/pipelines/model_database.h"

namespace strom::sim {

class ModelSource final : public ingest::Source {
 public:
  using LogPosition = ingest::LogPosition;
  using SourceTable = ingest::SourceTable;
  // The source shows these calls to the test, which holds them against the stored checkpoint.
  struct Observer {
    std::function<void(const SourceTable&)> on_page;
    std::function<void(LogPosition)> on_confirm;
    bool ignores_await_visible = false;  // a planted fault
  };

  // All calls fail once `process` has crashed.
  ModelSource(ModelDatabase& database, const async::SimRuntime& process, const Observer& observer)
      : database_(database), process_(process), observer_(observer), restarts_(database.restarts) {}
  ~ModelSource() override;

  Result<ingest::SourceFindings> check() override { return ingest::SourceFindings(); }
  Result<std::vector<SourceTable>> describe() override;
  Result<std::optional<SourceTable>> peek(const SourceTable& table) override;
  Result<std::vector<ingest::Doubt>> verify(const SourceTable& table,
                                            const std::string& earlier_marker) override;
  Status check_resumable(const std::string& /*state*/) override { return {}; }
  Status create() override;
  Status resume(const std::string& state) override;
  bool has_new_positions() const override { return moved_; }
  Result<std::optional<LogPosition>> translate(LogPosition stored) override;
  std::string state() const override { return fmt::format("{} {} {}", server_, slot_, restarts_); }
  bool may_have_lost_copied_rows() const override { return restarted_; }
  Result<std::optional<ingest::TableStart>> start_table(const SourceTable& table) override;
  Result<ingest::CopyPage> copy_page(const SourceTable& table, const std::vector<std::string>& after,
                                     size_t max_bytes) override;
  Status end_snapshot() override;
  Result<std::optional<ingest::KeyValues>> missing_keys(const SourceTable& table,
                                                        const ingest::KeyValues& keys) override;
  Status start_stream(LogPosition from) override;
  Result<std::vector<ingest::SourceEvent>> next_events(Millis wait, size_t max_bytes) override;
  Status await_visible() override;
  Result<LogPosition> current_position() override;
  Status confirm(LogPosition position) override;
  std::string position_text(LogPosition position) const override { return std::to_string(position); }
  Status clean_up() override { return {}; }

 private:
  Status check_connection() const;
  Status take_slot();
  Result<ModelTable*> find(const SourceTable& table);
  LogPosition offset() const {
    return static_cast<LogPosition>(server_) * ModelDatabase::kPositionsPerServer;
  }

  ModelDatabase& database_;
  const async::SimRuntime& process_;
  const Observer& observer_;
  const int64_t restarts_;
  const int64_t server_ = database_.server;
  int64_t slot_ = 0;
  bool moved_ = false;
  bool restarted_ = false;
  std::map<std::string, std::vector<ingest::Doubt>> footprints_;  // by ID, as of the last describe()
  std::optional<ModelTable> snapshot_;
  std::optional<LogPosition> streamed_;  // the position after the last transaction in `pending_`
  LogPosition delivered_ = 0;
  std::deque<ingest::SourceEvent> pending_;
};

}  // namespace strom::sim
