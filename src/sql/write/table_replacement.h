// TableReplacement: replaces a table by one with another definition. The servers switch to a complete
// successor. Where they cannot, it drops and creates, and brings the old table back if the new one cannot be
// filled. Calls block; any thread except the connection's loop. Errors have the codes of query_errors.h.
#pragma once

#include "sql/write/protected_write.h"

namespace strom::sql {

class TableReplacement {
 public:
  // What to do if the servers cannot keep the old table.
  enum class IfNotKept : uint8_t { kRefuse, kDelete };

  // The coordinator must have accepted the definition already, as it does before it reports an existing
  // table. After an error the old table is in place, unless the error says otherwise. What `control` refers
  // to outlives the result.
  static Result<std::unique_ptr<TableReplacement>> begin(const WriteControl& control,
                                                         const model::TableInfo& old,
                                                         const model::TableDescriptor& descriptor,
                                                         IfNotKept if_not_kept);
  TableReplacement(const WriteControl& control, model::TableInfo old,
                   const model::TableDescriptor& descriptor);

  // The new rows go there.
  model::TablePath target() const { return is_protected_ ? switch_.successor() : old_.path; }
  // It is called exactly once. If the new table was filled, it keeps that, tiers its rows, and says how to
  // get the old one back. Otherwise it returns the failure with what has become of the table.
  Status end(const Status& filled);

 private:
  Status drop_old(IfNotKept if_not_kept);
  Status create_new(const model::TableDescriptor& descriptor);
  Status restore_old() const;
  void release_old() const;
  Error roll_back(const Error& failure) const;

  const WriteControl control_;
  const scan::Source& source_;
  const model::TableInfo old_;
  const bool has_lake_;  // One of the two tables may have one.
  ProtectedWrite switch_;
  bool is_protected_ = false;
  std::optional<model::TableId> new_id_;
  bool kept_ = false;
};

}  // namespace strom::sql
