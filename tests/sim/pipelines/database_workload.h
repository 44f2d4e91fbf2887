// DatabaseWorkload: the application and the administrator of a ModelDatabase. It remembers what each table
// ever held, and which events may have cost a target its rows.
#pragma once

#include <set>

#include "tests/sim/pipelines/model_database.h"

namespace strom::sim {

class DatabaseWorkload {
 public:
  // Keys from here on are only updated, so no repair may delete them.
  static constexpr int64_t kFirstAnchor = 1000;
  static constexpr const char* kAppendOnlyTable = "events";

  struct Past {
    std::set<std::pair<int64_t, int64_t>> versions;  // of `id` and `v`
    bool lost_anchors = false;                       // through a truncation
    bool dropped = false;
    bool wiped = false;
  };

  explicit DatabaseWorkload(ModelDatabase& database);

  void write_rows();
  // Changes rows without logging them, or alters, truncates, swaps, drops or creates a table.
  void change_table();
  void truncate(ModelTable& table);
  // Restarts the source, fails over, or loses the log.
  void disturb_server();
  // Removes all rows of a keyed table without logging that, and leaves the table alone until refill().
  void wipe(ingest::Doubt::Kind reported);
  void refill();
  // Makes all commits visible, and starts the source.
  void settle();
  format::RowValue new_row(const ModelTable& table, int64_t key);

  const Past& past(const std::string& table) { return pasts_[table]; }
  int64_t lost_logs() const { return lost_logs_; }
  int64_t replaced_tables() const { return replaced_tables_; }

 private:
  ModelTable* pick();
  void create(const std::string& name);
  int64_t random_key(bool may_be_anchor);
  void insert_anchors(ModelTable& table);
  void change_unlogged(ModelTable& table);
  void alter_columns(ModelTable& table);
  void swap(ModelTable& table);

  ModelDatabase& database_;
  async::SimWorld& world_;
  std::map<std::string, Past> pasts_;
  int64_t next_value_ = 1;
  int32_t next_column_ = 3;
  int64_t lost_logs_ = 0;
  int64_t replaced_tables_ = 0;
};

}  // namespace strom::sim
