#include "objectstore/examination.h"

#include <algorithm>
#include <numeric>

#include "async/join.h"
#include "base/crc32c.h"
#include "fs/parts.h"
#include "objectstore/s3_file_system.h"

namespace strom::objectstore {

using async::Task;

namespace {

using Outcome = StoreCheck::Outcome;

constexpr int kRaces = 10;
constexpr size_t kRacers = 8;
constexpr std::string_view kUnusable =
    "Strom cannot keep its files there. Correct the cause, or use another store.";

Error unexpected(std::string what) { return {ErrorCode::kStorage, std::move(what)}; }

// No two parts of a file are equal, so parts in the wrong order change its checksum.
Task<Result<fs::Part>> generate_part(uint64_t offset, SharedBuffer into, async::Deadline /*deadline*/) {
  for (size_t i = 0; i < into.size(); ++i) into.data()[i] = static_cast<uint8_t>((offset + i) % 251);
  co_return fs::Part{Slice(into), crc32c(into.bytes())};
}

// Each check returns what it has found to hold.
class Examination {
 public:
  Examination(fs::FileSystem& files, async::EventLoop& loop, std::string directory)
      : files_(files),
        objects_(dynamic_cast<S3FileSystem*>(&files)),
        loop_(loop),
        directory_(std::move(directory)) {
    if (!is_object_uri(directory_)) objects_ = nullptr;
  }

  Task<std::vector<StoreCheck>> run(const std::atomic<bool>* interrupted) {
    const bool is_usable = record("access", co_await access(), kUnusable);
    if (is_usable) co_await run_other_checks(interrupted);
    if (has_written_) co_await clean_up();
    co_return std::move(checks_);
  }

 private:
  using Finding = Result<std::string>;

  Task<void> run_other_checks(const std::atomic<bool>* interrupted) {
    const auto must_stop = [interrupted] { return interrupted != nullptr && *interrupted; };
    record("listings", co_await listings(), kUnusable);
    if (must_stop()) co_return;
    record("large-files", co_await large_files(), kUnusable);
    if (must_stop()) co_return;
    if (objects_ != nullptr) {
      record("checksums", co_await checksums(),
             "Strom works, but finds a damaged upload only when it reads the file. Upgrade the store.",
             Outcome::kWarning);
    }
    const StoreKind kind = store_kind_of(directory_).value_or(StoreKind::kS3);
    const bool versioning_breaks_it =
        kind == StoreKind::kOss || kind == StoreKind::kCos || kind == StoreKind::kObs;
    record(
        "conditional-writes", co_await conditional_writes(),
        fmt::format("The remote log, snapshots, backups and Iceberg REST catalogs work without them. For "
                    "diskless tables, other lakes and the schema registry, {}.",
                    versioning_breaks_it ? "use a bucket that never had versioning" : "upgrade the store"));
    if (!must_stop() && objects_ != nullptr && !objects_->config().roots.empty()) {
      record(
          "client-tokens", co_await client_tokens(),
          "Correct the cause, or set strom.s3.client-tokens to false; the server then reads for its clients.",
          Outcome::kWarning);
    }
  }

  std::string path(std::string_view name) const { return fmt::format("{}/{}", directory_, name); }

  bool record(std::string name, const Finding& finding, std::string_view remedy,
              Outcome failure = Outcome::kFailed) {
    checks_.push_back(
        finding.ok() ? StoreCheck{std::move(name), Outcome::kPassed, *finding}
                     : StoreCheck{std::move(name), failure, finding.error().message, std::string(remedy)});
    return finding.ok();
  }

  Task<Finding> access() {
    const std::string file = path("file");
    if (STROM_CO_TRY(co_await files_.read(loop_, file)))
      co_return unexpected("a new name already has content");
    for (const Buffer& content : {Buffer{1, 2, 3}, Buffer(), Buffer{4}}) {
      STROM_CO_TRY(co_await files_.write(loop_, file, content));
      has_written_ = true;
      if (STROM_CO_TRY(co_await files_.read(loop_, file)) != content)
        co_return unexpected("a read does not return the latest write");
    }
    STROM_CO_TRY(co_await files_.remove(loop_, file));
    if (STROM_CO_TRY(co_await files_.read(loop_, file)))
      co_return unexpected("a deleted file can still be read");
    co_return std::string("reads see each write, overwrite and deletion at once");
  }

  Task<Finding> listings() {
    const std::vector<std::string> names{"100%25", "a b+c", "a=1$&<x>", "d/deep/x", "d/y", "größe", "z"};
    std::vector<fs::FileEntry> tree;
    for (const std::string& name : names) {
      STROM_CO_TRY(co_await files_.write(loop_, path("list/" + name), Buffer(name.size())));
      tree.push_back({name, name.size()});
    }
    std::vector<fs::FileEntry> level = tree;
    level.erase(level.begin() + 3);
    level[3] = {"d", 0, true};
    if (STROM_CO_TRY(co_await files_.list_tree(loop_, path("list"))) != tree ||
        STROM_CO_TRY(co_await files_.list(loop_, path("list"))) != level)
      co_return unexpected(
          "a listing does not return the files that were just written, with their names and sizes");
    if (STROM_CO_TRY(co_await files_.list_after(loop_, path("list"), "e")) !=
        std::vector(tree.end() - 2, tree.end()))
      co_return unexpected("a listing that starts after a name returns other files");
    co_return std::string(
        "new files are listed at once, also with special characters and over several pages");
  }

  Task<Finding> large_files() {
    const std::string file = path("large");
    const auto sink = STROM_CO_TRY(files_.open_sink(loop_, file));
    const uint64_t part_bytes = sink->part_bytes(0);
    const fs::PartSource source{
        .name = "generated bytes", .size = 2 * part_bytes + 1000, .read = generate_part};
    const fs::Content sent =
        STROM_CO_TRY(co_await fs::copy_parts(loop_, *files_.budget(), source, *sink, {}));
    const Buffer read = STROM_CO_TRY(co_await files_.read(loop_, file)).value_or(Buffer());
    if (fs::Content{read.size(), crc32c(read)} != sent)
      co_return unexpected("a file that was uploaded in parts has other content");
    const Buffer end = STROM_CO_TRY(co_await files_.read_range(loop_, file, sent.size - 1100, 2000));
    if (!std::ranges::equal(end, ByteView(read).last(1100)))
      co_return unexpected("a range read returns other bytes");
    co_return std::string("an upload in three parts is read back whole and in ranges");
  }

  Task<Finding> checksums() {
    const auto [store, directory] = STROM_CO_TRY(objects_->locate(directory_));
    const auto checksum = STROM_CO_TRY(co_await Probes::find_checksum(store.objects(loop_, {}), directory));
    if (!checksum) co_return unexpected("the store accepts an upload with a wrong checksum");
    co_return fmt::format("the store rejects an upload with a wrong {}", checksum_name(*checksum));
  }

  Task<Finding> conditional_writes() {
    std::vector<uint8_t> racers(kRacers);
    std::iota(racers.begin(), racers.end(), uint8_t{0});
    for (int race = 0; race < kRaces; ++race) {
      const std::string file = path(fmt::format("race-{}", race));
      const auto create = [&](uint8_t racer) { return files_.create(loop_, file, Buffer{racer}); };
      const std::vector<Result<bool>> created = co_await async::for_each(loop_, racers, kRacers, create);
      Buffer winners;
      for (const uint8_t racer : racers) {
        if (STROM_CO_TRY(created[racer])) winners.push_back(racer);
      }
      if (winners.size() != 1) {
        co_return unexpected(
            fmt::format("{} of {} concurrent creates of one file succeeded, expected 1. The "
                        "servers' probe does not notice that, and would not refuse the store",
                        winners.size(), kRacers));
      }
      if (STROM_CO_TRY(co_await files_.read(loop_, file)) != winners)
        co_return unexpected("a create that was refused has changed the file");
    }
    co_return fmt::format("exactly one of {} concurrent creates won, in each of {} races", kRacers, kRaces);
  }

  Task<Finding> client_tokens() {
    const Config& config = objects_->config();
    if (!config.client_tokens)
      co_return fmt::format("clients get none, and read through the server: {}", config.without_tokens);
    Store& store = STROM_CO_TRY(objects_->locate(directory_)).store;
    STROM_CO_TRY(
        co_await store.identity.probe_token(loop_, async::Deadline::after(loop_, config.request_timeout)));
    if (std::string risk = store.identity.token_risk(); !risk.empty()) co_return risk;
    co_return std::string("the token service issues credentials for clients");
  }

  Task<Finding> remove_all() {
    STROM_CO_TRY(co_await files_.remove_all(loop_, directory_));
    if (!STROM_CO_TRY(co_await files_.list_tree(loop_, directory_)).empty())
      co_return unexpected("deleted files are still listed");
    co_return std::string("the files of this check are gone");
  }

  Task<void> clean_up() {
    record("deletion", co_await remove_all(),
           fmt::format("Allow deletions, and delete {} by hand.", directory_));
  }

  fs::FileSystem& files_;
  S3FileSystem* objects_;  // null for a directory
  async::EventLoop& loop_;
  const std::string directory_;
  std::vector<StoreCheck> checks_;
  bool has_written_ = false;
};

}  // namespace

Task<std::vector<StoreCheck>> examine_store(async::Runtime& runtime, fs::FileSystem& files,
                                            async::EventLoop& loop, std::string root,
                                            const std::atomic<bool>* interrupted) {
  Examination examination(files, loop, fmt::format("{}/.strom-doctor-{:016x}", root, runtime.random()));
  co_return co_await examination.run(interrupted);
}

}  // namespace strom::objectstore
