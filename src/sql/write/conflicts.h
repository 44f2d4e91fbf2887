// Conflicts: evaluates an UPDATE or DELETE again, for the rows that another writer has changed since its
// query. Lives on: the engine's thread. Errors have the codes of query_errors.h. Rationale:
// docs/decisions/0089-conditional-writes.md.
#pragma once

#include <functional>
#include <unordered_map>

#include "sql/retried_rows.h"
#include "sql/statement_hook.h"
#include "sql/write/current_rows.h"
#include "sql/write/schema_statements.h"
#include "sql/write/staged_rows.h"

namespace strom::sql {

class Conflicts {
 public:
  struct Options {
    bool utc = true;  // See RowConverter::make().
    StagedRows::Limits limits;
    bool may_be_misrouted = true;  // Nothing has shown yet that the keys were in their own buckets.
    client::KeyBuckets buckets = client::KeyBuckets::kOwn;  // The changes are sent to these.
  };
  // Takes rows as ChangeWriter::write() does. It may call add().
  using Send = std::function<Status(TableRows)>;

  // The references outlive the object.
  Conflicts(StatementContext& context, const ClusterStatement& statement, const WriteControl& control,
            const WritePlan& plan, Options options);

  // Notes the keys of rows that the leaders have skipped.
  Status add(const TableRows& keys) { return keys_->add(keys); }
  int64_t count() const { return keys_->count(); }

  // Looks up all noted keys and forgets them, and sends the new values of those whose rows still match.
  // Returns false, having sent nothing, if the statement cannot be evaluated for single rows. why() then
  // says why.
  Result<bool> evaluate(const Send& send);
  std::string_view why() const { return why_; }

 private:
  // The looked-up rows of one query.
  struct Group {
    RetriedRows retried;
    size_t bytes = 0;
    std::unordered_map<std::string, std::vector<format::Value>> read_by_key;
  };

  std::unique_ptr<StagedRows> no_keys() const;
  Result<std::string> encoded_key(const format::RowValue& key) const;
  Status look_up(TableRows keys, Group& group);
  Status query(Group& group, StagedRows& staged);
  Result<bool> evaluate_group(Group group, const Send& send);

  StatementContext& context_;
  const ClusterStatement& statement_;
  const WriteControl& control_;
  const WritePlan& plan_;
  const Options options_;
  model::DataType key_type_;
  std::vector<model::Column> columns_;  // of a looked-up row
  CurrentRows current_;
  std::unique_ptr<StagedRows> keys_;
  std::string_view why_;
};

}  // namespace strom::sql
