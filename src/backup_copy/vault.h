// Vault: the directory of a backup copy, local or on S3. Any loop. Format: docs/formats/backup-copy.md. Fluss
// has no counterpart.
//     .strom_copy
//     checkpoints/TIME.checkpoint
//     files/RUN/NUMBER
#pragma once

#include "backup_copy/identity.h"
#include "base/options.h"

namespace strom::backup_copy {

inline constexpr std::string_view kMarkerFile = ".strom_copy";

// A copy's location as users give it: `DIRECTORY` or `s3://BUCKET/PREFIX`, optionally with `?config=FILE`.
struct Address {
  std::string directory;
  std::string config_file;  // has the s3.* options of the copy's store; empty if they are the server's

  static Address parse(std::string_view text);
  Status validate() const;  // kInvalidConfig
};

// Opens a file system that reaches local paths, and the store of the s3.* options if `directory` or those
// options use S3. Its root() is `directory` in normal form. Contacts nothing.
Result<std::unique_ptr<fs::FileSystem>> open_store(async::Runtime& runtime, const std::string& directory,
                                                   const Options& options);

class Vault {
 public:
  // `address` is an Address, and `options` are a server's. Contacts nothing. `runtime` outlives the result.
  static Result<Vault> open(async::Runtime& runtime, std::string_view address, const Options& options);
  explicit Vault(std::unique_ptr<fs::FileSystem> files) : files_(std::move(files)) {}

  fs::FileSystem& files() const { return *files_; }
  const std::string& root() const { return files_->root(); }
  // Returns the URI of the object that holds `file`.
  std::string path_of(const File& file) const;
  std::string path_of(model::Timestamp checkpoint) const;

  // Returns the Identity::name() of the cluster whose copies it holds, or nothing if it has no marker.
  async::Task<Result<std::optional<std::string>>> owner(async::EventLoop& loop) const;
  // Marks an empty directory. Fails with kInvalidConfig if it has other files or another cluster's marker, or
  // ends with the checkpoint of a clone.
  async::Task<Status> claim(async::EventLoop& loop, Identity cluster) const;

  // Returns the times of its checkpoints, oldest first.
  async::Task<Result<std::vector<model::Timestamp>>> list(async::EventLoop& loop) const;
  // Fails with kCorruptRecord if the checkpoint is missing or corrupt.
  async::Task<Result<Checkpoint>> read(async::EventLoop& loop, model::Timestamp time) const;
  // Reads the last checkpoint that was taken at or before `at`, or else the newest. Fails with
  // kInvalidConfig, and says which times there are, if there is none.
  async::Task<Result<Checkpoint>> choose(async::EventLoop& loop, std::optional<model::Timestamp> at) const;
  // Reads the last intact checkpoint before `time` that the cluster owns, if there is one.
  async::Task<Result<std::optional<Checkpoint>>> last_of(async::EventLoop& loop, Identity cluster,
                                                         model::Timestamp time) const;
  Error no_checkpoint() const;
  async::Task<Status> write(async::EventLoop& loop, const Checkpoint& checkpoint) const;

 private:
  std::unique_ptr<fs::FileSystem> files_;
};

}  // namespace strom::backup_copy
