// Snapshot expiry, the tag on the registered snapshot, and orphan cleanup: what deletes files. The contracts
// are those of columnar::LakeTable. One thread at a time.
#pragma once

#include <optional>

#include "iceberg/table_handle.h"

namespace strom::iceberg {

inline constexpr const char* kPinTag = "strom-registered";

// Keeps the tag on the registered snapshot. Makes no request if the handle's latest metadata has it.
class Pin {
 public:
  Status set(TableHandle& table, std::optional<int64_t> snapshot);

 private:
  std::optional<int64_t> rejected_;  // the last snapshot that the catalog did not tag
  int64_t retry_at_ms_ = 0;
};

// Makes no request if nothing is due in the handle's latest metadata.
Status expire_snapshots(TableHandle& table, int64_t registered);
Status remove_orphan_files(TableHandle& table, const Layout& layout, int64_t older_than_ms);

// Whether this error of a commit that sets a tag means that the catalog does not take it.
bool refuses_tag(TableHandle& table, const Error& error);
Error snapshot_not_found(const TableHandle& table, int64_t snapshot);

}  // namespace strom::iceberg
