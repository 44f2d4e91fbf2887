#include "metastore/embedded.h"

#include <rocksdb/db.h>
#include <rocksdb/table.h>
#include <sys/stat.h>

#include "async/turns.h"
#include "base/endian.h"
#include "base/logging.h"
#include "metastore/inventory.h"
#include "metastore/tree.h"

namespace strom::metastore {
namespace {

constexpr SessionId kSession = 1;

Error store_error(std::string_view what, const std::string& directory, const rocksdb::Status& status) {
  return make_error(ErrorCode::kLogStorage, "metadata store {}: {}: {}", directory, what, status.ToString());
}

rocksdb::Options store_options() {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.write_buffer_size = 4 << 20;
  options.max_open_files = 64;
  options.keep_log_file_num = 2;
  options.paranoid_checks = true;
  // A last record that is cut is a commit that nobody was told of. Damage before it must not pass for that.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  options.stats_dump_period_sec = 0;
  // RocksDB 9 defaults to a format that the packages' RocksDB cannot read.
  rocksdb::BlockBasedTableOptions table;
  table.format_version = 5;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

std::string encode(const Node& node) {
  std::string value(4, '\0');
  store_le(reinterpret_cast<uint8_t*>(value.data()), node.version);
  value.append(as_text(node.data));
  return value;
}

Status load_all(rocksdb::DB& db, const std::string& directory,
                const std::function<void(const std::string&, Node)>& add) {
  std::unique_ptr<rocksdb::Iterator> rows(db.NewIterator(rocksdb::ReadOptions()));
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
    std::string path = rows->key().ToString();
    rocksdb::Slice value = rows->value();
    if (!is_valid_path(path) || value.size() < 4) {
      return make_error(ErrorCode::kLogStorage, "metadata store {} is corrupt: invalid node at key '{}'",
                        directory, path);
    }
    ByteView bytes(reinterpret_cast<const uint8_t*>(value.data()), value.size());
    add(path, {Buffer(bytes.begin() + 4, bytes.end()), load_le<int32_t>(bytes.data())});
  }
  if (!rows->status().ok()) return store_error("failed to read", directory, rows->status());
  return {};
}

class EmbeddedMetastore final : public Metastore {
 public:
  EmbeddedMetastore(async::Runtime& runtime, async::EventLoop& loop, std::string directory,
                    std::shared_ptr<rocksdb::DB> db, std::shared_ptr<Tree> tree)
      : loop_(loop),
        disk_(runtime.disk()),
        directory_(std::move(directory)),
        db_(std::move(db)),
        tree_(std::move(tree)),
        writer_(runtime.make_writer("strom-meta")),
        turns_(loop) {}

  async::Task<Result<std::optional<Node>>> get(std::string path) override {
    const Tree::Entry* entry = tree_->find(path);
    if (entry == nullptr) co_return std::optional<Node>();
    co_return std::optional<Node>(entry->node);
  }

  async::Task<Result<std::vector<std::string>>> children(std::string path) override {
    const Tree::Entry* entry = tree_->find(path);
    if (entry == nullptr) co_return std::vector<std::string>();
    co_return std::vector<std::string>(entry->children.begin(), entry->children.end());
  }

  async::Task<Result<CommitOutcome>> commit(std::vector<Operation> operations) override {
    // Each is checked against what the one before left.
    const auto turn = co_await turns_.next();
    co_return co_await commit_now(std::move(operations));
  }

  std::unique_ptr<Watch> watch(std::string path, std::function<void()> changed) override {
    return keep_watch({tree_, &tree_->watches()}, path, std::move(changed));
  }

  void on_session_expired(std::function<void()>) override {}  // the session is the process

  async::Task<Status> close() override {
    (void)co_await turns_.next();  // what was asked for before is done
    tree_ = std::make_shared<Tree>();
    co_return co_await async::run_on(*writer_, loop_, [this, db = std::move(db_)]() mutable -> Status {
      // Tables have checksums and a known size, so that the next start sees any damage; a log can end
      // anywhere.
      rocksdb::Status flushed = db->Flush(rocksdb::FlushOptions());
      db.reset();
      if (flushed.ok()) return write_inventory(disk_, directory_);
      // After a failed commit the next start has to see what is there.
      return broken_.ok() ? store_error("failed to close", directory_, flushed) : Status();
    });
  }

 private:
  async::Task<Result<CommitOutcome>> commit_now(std::vector<Operation> operations) {
    if (db_ == nullptr)
      co_return make_error(ErrorCode::kLogStorage, Cause::kMetastore, "the metadata store is closed");
    if (!broken_.ok()) co_return broken_.error();
    std::vector<Tree::Change> changes;
    CommitOutcome outcome = tree_->plan(operations, changes);
    if (!outcome.committed() || changes.empty()) co_return outcome;
    auto batch = std::make_shared<rocksdb::WriteBatch>();
    for (const Tree::Change& change : changes) {
      if (change.node && !change.ephemeral) {
        batch->Put(change.path, encode(*change.node));
      } else {
        batch->Delete(change.path);
      }
    }
    rocksdb::Status written = co_await async::run_on(*writer_, loop_, [db = db_, batch] {
      rocksdb::WriteOptions options;
      options.sync = true;
      return db->Write(options, batch.get());
    });
    if (!written.ok()) {
      broken_ =
          store_error("a commit failed; writes are rejected until the server restarts", directory_, written);
      log_error("metastore", "{}", broken_.error().message);
      co_return broken_.error();
    }
    tree_->apply(changes, kSession);
    co_return outcome;
  }

  async::EventLoop& loop_;
  async::Disk& disk_;
  std::string directory_;
  std::shared_ptr<rocksdb::DB> db_;
  std::shared_ptr<Tree> tree_;
  std::unique_ptr<async::Worker> writer_;
  async::Turns turns_;
  Status broken_;
};

struct Opened {
  std::shared_ptr<rocksdb::DB> db;
  std::shared_ptr<Tree> tree = std::make_shared<Tree>();
};

Result<Opened> open_blocking(async::Disk& disk, const std::string& directory) {
  STROM_TRY(check_inventory(disk, directory));
  Opened opened;
  rocksdb::DB* db = nullptr;
  rocksdb::Status status = rocksdb::DB::Open(store_options(), directory, &db);
  if (!status.ok()) return store_error("failed to open", directory, status);
  opened.db.reset(db);
  STROM_TRY(load_all(*opened.db, directory,
                     [&](const std::string& path, Node node) { opened.tree->load(path, std::move(node)); }));
  return opened;
}

// RocksDB writes its own log wherever it opens a store, unless it is given one.
class NoLog final : public rocksdb::Logger {
 public:
  using Logger::Logv;
  void Logv(const char*, va_list) override {}
};

}  // namespace

async::Task<Result<std::unique_ptr<Metastore>>> open_embedded(async::Runtime& runtime, async::EventLoop& loop,
                                                              std::string directory) {
  // It holds password verifiers and dynamic secrets. An existing directory keeps its mode, and the next line
  // reports failures. Like RocksDB, this bypasses async::Disk.
  ::mkdir(directory.c_str(), 0700);
  STROM_CO_TRY(runtime.disk().create_directories(directory));
  Opened opened = STROM_CO_TRY(co_await async::run_on(
      runtime.pool(), loop, [&disk = runtime.disk(), directory] { return open_blocking(disk, directory); }));
  co_return std::unique_ptr<Metastore>(std::make_unique<EmbeddedMetastore>(
      runtime, loop, std::move(directory), std::move(opened.db), std::move(opened.tree)));
}

Result<std::map<std::string, Node>> read_embedded(const std::string& directory) {
  rocksdb::Options options = store_options();
  options.create_if_missing = false;
  options.info_log = std::make_shared<NoLog>();
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = rocksdb::DB::OpenForReadOnly(options, directory, &opened);
  if (!status.ok()) return store_error("failed to open", directory, status);
  const std::unique_ptr<rocksdb::DB> db(opened);
  std::map<std::string, Node> nodes;
  STROM_TRY(load_all(*db, directory,
                     [&](const std::string& path, Node node) { nodes.emplace(path, std::move(node)); }));
  return nodes;
}

}  // namespace strom::metastore
