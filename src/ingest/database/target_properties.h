// TargetProperties: keeps the properties of a target that describe its source, and those that the pipeline's
// settings ask for. A scale or a label is stored before the first row that needs it. Lives on: the worker's
// loop. Format: docs/formats/logical-types.md.
#pragma once

#include <map>

#include "ingest/database/column_links.h"
#include "ingest/worker.h"

namespace strom::ingest::database {

class TargetProperties {
 public:
  struct Facts {
    int32_t last_filled_id = -1;  // The columns with higher IDs have no values.
    bool has_covered = false;     // No worker that ignores scales has written to the target.
    bool client_wrote = false;
  };

  explicit TargetProperties(Worker& worker) : worker_(worker) {}

  // It precedes the other calls, which use this writer.
  void open(client::SourceWriter& writer);
  // Takes the types of these columns of a source table, and stores what has changed. It reads the target's
  // rows if a numeric's scale is unknown.
  async::Task<Status> follow(SourceName name, const std::vector<SourceColumn>& described,
                             const ColumnLinks& links, Facts facts);

  // Whether the source takes keys of different texts for the same, so that one key can change its bucket.
  bool has_respelled_keys() const { return has_respelled_keys_; }
  // Whether an enum lacks a label of this row, which `mapper` has yet to convert.
  bool lacks_label(const SourceRow& row, const RowMapper& mapper);
  // Makes the types cover such a row. If it returns true, store() must precede the row's write.
  bool cover(const SourceRow& row, const RowMapper& mapper);
  async::Task<Status> store();

 private:
  struct Growing {
    model::LogicalType* type;
    size_t position;  // in the target
  };

  void note_key();
  const std::vector<Growing>& growing();
  async::Task<Status> measure(std::vector<model::Column> numerics);
  model::Properties wanted() const;

  Worker& worker_;
  client::SourceWriter* writer_ = nullptr;
  std::string source_name_;
  bool has_respelled_keys_ = false;
  model::Properties stored_;                       // only those that this class keeps
  std::map<int32_t, model::LogicalType> columns_;  // by ID
  std::vector<Growing> growing_;                   // the numerics and enums among them
  std::optional<model::SchemaId> growing_in_;
};

}  // namespace strom::ingest::database
