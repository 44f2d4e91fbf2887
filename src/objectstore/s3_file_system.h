// S3FileSystem: files as objects, in any bucket of S3 or of another object store. Other paths go to a local
// file system, so that remote.data.dirs can mix both, and files written before a move stay readable. Any
// loop. Written down in docs/operations/remote-storage.md. Upstream counterpart: fs/s3/S3FileSystem.
#pragma once

#include <array>
#include <functional>

#include "fs/local_file_system.h"
#include "objectstore/store.h"

namespace strom::objectstore {

class S3FileSystem final : public fs::FileSystem {
 public:
  // Returns the configuration of another kind of store, when a path first needs it.
  using Configure = std::function<Result<Config>(StoreKind)>;
  // Takes it from `options` and the environment.
  static Configure configured_by(Options options);

  // `root` is the URI of an object store or a local directory. Without `others`, only the store of `config`
  // is reached. kInvalidConfig. `runtime` outlives it.
  static Result<std::unique_ptr<fs::FileSystem>> open(async::Runtime& runtime, const std::string& root,
                                                      Config config, std::shared_ptr<Transport> transport,
                                                      Configure others = nullptr);

  void use_budget(std::shared_ptr<fs::TransferBudget> budget) override;
  const std::string& root() const override { return root_; }
  Result<std::string> resolve_root(const std::string& uri) const override;
  async::Task<Status> write(async::EventLoop& loop, std::string path, Buffer content,
                            async::Deadline deadline) override;
  async::Task<Status> write_immutable(async::EventLoop& loop, std::string path, Buffer content,
                                      async::Deadline deadline) override;
  async::Task<Status> write_shared(async::EventLoop& loop, std::string path, Slice content, uint32_t crc32c,
                                   async::Deadline deadline) override;
  // kInvalidConfig, with the reason, if the store ignores or rejects conditional writes.
  async::Task<Result<bool>> create(async::EventLoop& loop, std::string path, Buffer content,
                                   async::Deadline deadline) override;
  async::Task<Result<std::optional<Buffer>>> read(async::EventLoop& loop, std::string path,
                                                  async::Deadline deadline) override;
  async::Task<Result<Buffer>> read_range(async::EventLoop& loop, std::string path, uint64_t offset,
                                         uint64_t length, async::Deadline deadline) override;
  async::Task<Result<Buffer>> prefetch_range(async::EventLoop& loop, std::string path, uint64_t offset,
                                             uint64_t length, async::Deadline deadline) override;
  async::Task<Result<std::vector<fs::FileEntry>>> list(async::EventLoop& loop, std::string directory,
                                                       async::Deadline deadline) override;
  async::Task<Result<std::vector<fs::FileEntry>>> list_after(async::EventLoop& loop, std::string directory,
                                                             std::string name,
                                                             async::Deadline deadline) override;
  async::Task<Result<std::vector<fs::FileEntry>>> list_tree(async::EventLoop& loop, std::string directory,
                                                            async::Deadline deadline) override;
  async::Task<Status> remove_known(async::EventLoop& loop, std::string directory,
                                   std::vector<std::string> names, async::Deadline deadline) override;
  async::Task<Status> remove(async::EventLoop& loop, std::string path, async::Deadline deadline) override;
  async::Task<Status> remove_all(async::EventLoop& loop, std::string directory,
                                 async::Deadline deadline) override;
  async::Task<Result<uint64_t>> free_bytes(async::EventLoop& loop, std::string directory) override;
  async::Task<Result<fs::AccessToken>> access_token(async::EventLoop& loop,
                                                    std::vector<std::string> more_roots) override;
  bool can_scope(const fs::TokenScope& scope) const override;
  async::Task<Result<fs::AccessToken>> scoped_token(async::EventLoop& loop, fs::TokenScope scope) override;
  void shutdown() override;
  // The store of a URI, and the object or directory that it names.
  struct Place {
    Store& store;
    Location location;
  };
  Result<Place> locate(std::string_view uri) const;

  // transfers.cc
  async::Task<Result<fs::Content>> upload(async::EventLoop& loop, fs::Copy copy,
                                          async::Deadline deadline) override;
  async::Task<Result<fs::Content>> download(async::EventLoop& loop, fs::Copy copy,
                                            async::Deadline deadline) override;
  Result<std::unique_ptr<fs::PartSink>> open_sink(async::EventLoop& loop, const std::string& path) override;
  async::Task<Result<Slice>> read_into(async::EventLoop& loop, std::string path, uint64_t offset,
                                       SharedBuffer into, async::Deadline deadline) override;

  // checks.cc
  async::Task<Status> verify(async::EventLoop& loop) override;
  const Config& config() const { return main_.config; }
  // Lists, writes, reads and deletes a probe object. After a failure, and until recheck() succeeds, rejected
  // reads are transient errors, because they say nothing about the file.
  async::Task<Status> verify_root(async::EventLoop& loop, Location root);
  // Fails only if a role or reader for clients is set: a store without STS is still of use to the server
  // itself.
  async::Task<Status> verify_tokens(async::EventLoop& loop);
  // Repeats the checks and the token request that have failed, and the probes that are due.
  async::Task<void> recheck(async::EventLoop& loop, async::StopSource& stop);
  // Of a root that has not passed its check yet.
  Status root_status() const;
  // Of the last request for a client's token.
  Status token_status() const { return main_.identity.token_status(); }
  bool issues_tokens() const { return config().client_tokens && token_status().ok(); }
  // These apply Identity's functions of the same names to the store of kind S3.
  std::string token_risk() const;
  void set_read_only_clients(bool read_only);
  // Probes again whether create() would work below `directory`, for a feature that is not in use yet.
  async::Task<Status> try_conditional_writes(async::EventLoop& loop, std::string directory,
                                             async::Deadline deadline);
  // Why create() fails, for each bucket in which it does.
  std::vector<std::string> weaknesses() const;

 private:
  async::Task<Status> probe_root(async::EventLoop& loop, Location root, async::Deadline deadline,
                                 bool at_startup);
  void record_probe(const Location& root, const Status& outcome);
  S3FileSystem(async::Runtime& runtime, std::string root, Config config, std::shared_ptr<Transport> transport,
               Configure others);
  async::Task<Status> put(async::EventLoop& loop, std::string path, Slice content, uint32_t crc32c,
                          Hedging hedging, async::Deadline deadline);
  Result<Store*> store_of(StoreKind kind) const;
  // The store whose token a client needs for these directories.
  Result<Store*> store_for_token(const std::vector<std::string>& directories) const;
  std::vector<Store*> open_stores() const;

  async::Runtime& runtime_;
  const std::string root_;
  fs::LocalFileSystem local_;
  const std::shared_ptr<Transport> transport_;
  const Configure configure_;
  mutable Store main_;
  mutable std::mutex others_mutex_;  // guards the next two members
  mutable std::array<std::unique_ptr<Store>, kObjectStores.size()> others_;
  bool is_shut_down_ = false;
  // These bound the open files. They are separate, so that a restore does not wait behind a backlog of
  // uploads.
  fs::Semaphore uploads_;
  fs::Semaphore downloads_;
  const uint64_t probe_id_;  // the same for all attempts, so that a failed delete leaves one object
  mutable std::mutex roots_mutex_;
  std::vector<std::pair<Location, Error>> failed_roots_;
};

}  // namespace strom::objectstore
