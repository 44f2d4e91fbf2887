// SchemaMirror: copies the subjects of a topic mirror's registry (--registry URL) into the built-in one, with
// their IDs. It keeps nothing in the checkpoint, and the coordinator decides which subjects are read-only.
// Without a registry URL, every call succeeds at once. Lives on: the worker's loop; its HTTP requests have a
// thread of their own. Rationale: decision 111. Fluss has no counterpart.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "ingest/worker.h"

namespace strom::ingest::topic_mirror {

// The schema IDs that some records start with. Any thread.
class SchemaIds {
 public:
  // Takes the key or the value of a record. It is cheap enough for every record.
  void add(std::string_view part) {
    if (part.size() >= 5 && part[0] == 0) add_prefixed(part);
  }
  const std::vector<int32_t>& ids() const { return ids_; }

 private:
  void add_prefixed(std::string_view part);

  std::vector<int32_t> ids_;  // distinct, and at most 64
};

// For `create`, `alter` and --dry-run. It changes nothing, and adds the subjects and the findings to `plan`.
// A finding blocks if the registry cannot be read or does not fit, or if an ID belongs to another schema
// here.
async::Task<Status> check_schemas(Worker& worker, model::MirrorPlan& plan);

class SchemaMirror {
 public:
  explicit SchemaMirror(Worker& worker);
  ~SchemaMirror();

  // Starts the rounds in the background, and returns failure() after the first, so call it before a record is
  // written. An unreachable registry is no failure: the rounds go on, and report() names the cause.
  async::Task<Status> start();
  // Must be awaited before the destructor runs, also if start() has failed.
  async::Task<void> stop();

  // An error means that an ID belongs to another schema here. The driver must stop, and return that error.
  Status failure() const;

  // Await this before writing the records that gave `ids`, so that their schemas are here first. It does not
  // suspend unless an ID is new, and waits at most five seconds. Any number of tasks may call it at once.
  async::Task<void> fetch(SchemaIds ids);

  // Asks for a round that starts after this call, and returns its ticket. For `sync` and `promote`, call it
  // once, after reading the source's end offsets. `topics` are those to be promoted, if any.
  int64_t request_sync(std::vector<std::string> topics = {});
  // Whether that round, or a later one, has succeeded. Failed rounds are repeated.
  bool synced(int64_t ticket) const;
  // Why the last round has failed, or an empty string. It is the reason to refuse a promotion.
  std::string error() const;

  // Sets report.mirror->schemas, keeps the other members of report.mirror, and appends to report.warnings.
  void report(model::PipelineReport& report) const;

 private:
  class Rounds;
  std::unique_ptr<Rounds> rounds_;  // null without a registry
};

}  // namespace strom::ingest::topic_mirror
