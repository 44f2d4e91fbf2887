// Pass: the progress of one comparison of a table with its source; see driver_compare.cc. Values only; any
// thread.
#pragma once

#include "async/event_loop.h"
#include "ingest/database/doubts.h"

namespace strom::ingest::database {

struct Pass {
  // A pipeline runs one pass of each kind at a time, and they take turns.
  enum class Kind : uint8_t {
    kAdmission,     // It counts the absent keys of a held table, which then joins the stream.
    kVerification,  // It only compares.
    kRepair,        // It settles TableState::unverified.
  };
  static constexpr size_t kKinds = 3;
  enum class Step : uint8_t { kCounting, kComparing, kDeleting };
  // Rows or keys that were compared, and whose differences may still be open.
  struct Batch {
    int64_t size = 0;
    int64_t found = 0;  // rows whose key the target had
    std::vector<std::string> last_key = {};
    bool last = false;
  };

  Kind kind = Kind::kRepair;
  Step step = Step::kComparing;
  bool full_speed = false;
  bool ended = false;
  bool outdated = false;     // A doubt has arisen since its start.
  bool claimed = false;      // See SourceWriter::begin_repair().
  LogPosition position = 0;  // The next step waits until the stream has reached it.
  int blocked_reads = 0;     // in a row, as by a lock
  async::Instant retry_at = {};
  std::optional<model::SchemaId> schema = {};  // of the target, while `batch` and `prefetched` are valid
  std::optional<Batch> batch = {};

  std::vector<std::string> last_key = {};  // of the last settled page
  std::optional<CopyPage> prefetched = {};
  std::vector<SourceColumn> prefetched_columns = {};
  bool compared_all = false;
  int64_t shared_keys = 0;       // that both sides were seen to have
  int64_t earlier_removals = 0;  // Mirror::removals() at the start

  KeyValues keys = {};                   // of the target, yet to be settled
  KeyCount scanned = {};                 // in this step
  std::optional<KeyCount> counted = {};  // the result of kCounting
  model::PassFindings findings = {};
};

}  // namespace strom::ingest::database
