// DirectPlan: a scan plan divided into the local files that DuckDB reads itself, the keys that hide rows of
// those files, and the rest, which Strom reads. Planning blocks; any thread except the connection's loop.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "columnar/key_set.h"
#include "columnar/split_files.h"
#include "scan/scan_plan.h"

namespace strom::sql {

// What overrides rows of one bucket by key. Keys are compared within a group only, because clients may hash a
// key to different buckets.
struct KeyGroup {
  std::optional<tier::SourceBucket> changes;
  model::Offset from;
  std::vector<std::shared_ptr<const columnar::SplitFiles>> with_newer_records = {};
};

struct DirectFile {
  std::shared_ptr<const columnar::SplitFiles> split;  // It owns `file`.
  const columnar::PlainFile* file = nullptr;
  std::string local_path;
  std::optional<size_t> group = std::nullopt;
  std::vector<columnar::KeyBounds> key_bounds = {};  // of the bucket-local key, if it has a group
  // load_hidden_rows() sets these two, unless they hide no row of the file.
  std::shared_ptr<const columnar::KeySet> changed_keys = nullptr;
  std::shared_ptr<const std::vector<bool>> deleted = nullptr;
};

// Files that one call of read_parquet reads.
struct FileBranch {
  std::vector<std::string> expressions;    // one for each column of the table
  std::vector<std::string> conditions;     // They only skip rows that the statement does not want.
  std::vector<columnar::FieldPtr> stored;  // for each column of the table; null if the files lack it
  std::vector<DirectFile> files = {};
  std::string tail_path = {};  // See copy_tail().
};

struct DirectPlan {
  std::shared_ptr<scan::ScanPlan> scan;  // It owns the lake table, which the other members use.
  scan::ScanRequest request;             // without columns
  std::vector<std::string> types;        // DuckDB's names for the types of the table's columns
  std::vector<KeyGroup> groups = {};
  std::vector<FileBranch> branches = {};
  std::vector<scan::PlanStep> rest = {};
};

// Nullopt unless DuckDB, given the result, would open this very file and no other.
std::optional<std::string> local_path_of(const std::string& path);

// Whether the table has a local lake and only types that both readers treat alike. It does no I/O.
bool is_direct_candidate(const scan::Source& source, const model::TableInfo& table);

// `types` become those of the plan, which may have no branches.
Result<DirectPlan> plan_direct(const scan::ScanParts& parts, const std::vector<std::string>& types);

}  // namespace strom::sql
