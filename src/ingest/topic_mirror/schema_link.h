// SchemaLink: a topic mirror's way to the source's registry and to the built-in one. One call runs at a time.
// Lives on: the worker's loop.
#pragma once

#include <atomic>
#include <memory>
#include <span>

#include "ingest/worker.h"
#include "model/mirror_report.h"
#include "registry/import_plan.h"

namespace strom::ingest::topic_mirror {

bool mirrors_registry(const model::Pipeline& pipeline);

// What does not carry over as it is. Each kind of finding names its first case, and counts the others.
class SchemaFindings {
 public:
  void skip(const registry::VersionKey& key, std::string reason) { skipped_[key] = std::move(reason); }
  // Replaces what is known about the entry's version.
  void take(const proto::PbImportEntry& entry, const proto::PbImportResult& result);
  // An empty problem removes the subject's.
  void set_settings_problem(const std::string& subject, std::string problem);
  void keep_only(const registry::Listing& listing);

  const std::map<registry::VersionKey, std::string>& skipped() const { return skipped_; }
  std::vector<model::MirrorFinding> findings() const;

 private:
  std::map<registry::VersionKey, std::string> skipped_;
  std::map<registry::VersionKey, std::string> renumbered_;
  std::map<registry::VersionKey, std::string> undecodable_;
  std::map<registry::VersionKey, std::string> local_;
  std::map<std::string, std::string> settings_;
};

inline constexpr std::string_view kSchemaConflictRemedy =
    "IDs are never reused, so mirror into a cluster whose registry is empty, or mirror without --registry "
    "and "
    "keep the source's registry.";

class SchemaLink {
 public:
  // Sends no request. Fails with kInvalidConfig.
  static Result<std::unique_ptr<SchemaLink>> open(Worker& worker);
  SchemaLink(Worker& worker, registry::RestClient client, std::shared_ptr<std::atomic<bool>> cancelled);

  // Runs `function(RegistryReader&)`, which returns a Result, on the link's thread.
  template <class F, class R = std::invoke_result_t<F, registry::RegistryReader&>>
  async::Task<R> read(F function) {
    const auto bound = [this, &function] { return function(reader_); };
    R result = co_await async::run_on(*thread_, worker_.loop(), bound);
    if (result.ok()) co_return result;
    co_return in_context(result.error(), "failed to read the registry at {}", url_);
  }
  // Parses schemas on the link's thread.
  async::Task<registry::ImportPlan> plan(const registry::Listing& listing,
                                         std::vector<registry::VersionKey> wanted);
  // Returns the results of some of the first entries, and at least one.
  async::Task<Result<proto::ImportSchemasResponse>> send(std::span<const proto::PbImportEntry> entries,
                                                         bool dry_run);
  // Makes all further requests fail.
  void cancel();

 private:
  Worker& worker_;
  const std::string url_;
  registry::RegistryReader reader_;
  const std::shared_ptr<std::atomic<bool>> cancelled_;
  async::StopSource stop_;
  const std::unique_ptr<async::Worker> thread_;
};

}  // namespace strom::ingest::topic_mirror
