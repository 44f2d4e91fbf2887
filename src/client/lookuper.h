// Lookuper: finds rows of a primary-key table by their keys, or by the beginning of their keys. Many lookups
// may be on their way: those of the same moment travel together.
//     auto orders = co_await Lookuper::open(connection, {"fluss", "orders"}, {.columns = {"state"}},
//     deadline); std::optional<RowValue> row = STROM_CO_TRY(co_await (*orders)->lookup({{int64_t{7}}},
//     deadline)); co_await (*orders)->close();
// A row that was acknowledged with acks=-1 is found. Failures that may pass are tried again until the
// deadline. Lives on: the connection's loop. Upstream counterpart: client/lookup/Lookuper.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/lookup_sender.h"
#include "client/stored_rows.h"
#include "client/table_keys.h"

namespace strom::client {

// Where a key is looked for. Fluss's Python and Rust clients may have put it into RowRouter::other_bucket().
enum class KeyBuckets : uint8_t {
  kBoth,  // The row in the key's own bucket takes precedence.
  kOwn,   // This is the row that an upsert would replace.
  kOther,
};

struct LookupOptions {
  std::vector<std::string> columns = {};  // in the order of the rows; empty: all of the newest schema
  // At least 1 each.
  size_t request_keys = 1000;              // at most, of one request
  size_t in_flight = 8;                    // requests to one server
  size_t waiting_keys = 100'000;           // for one server; whoever asks for more waits
  KeyBuckets buckets = KeyBuckets::kBoth;  // It does not apply to match() and lookup_in_every_bucket().
};

struct MatchOptions {
  bool by_prefix = false;
  size_t max_rows = SIZE_MAX;
  size_t max_bytes = SIZE_MAX;  // of the rows as they are stored
};

struct Matches {
  std::vector<format::RowValue> rows;  // in no particular order
  size_t keys_without_rows = 0;
  bool lacks_partition = false;   // A key's partition does not exist.
  bool has_newer_schema = false;  // A row was written after the table was altered.
};

class Lookuper {
 public:
  // kTableNotExist, kNonPrimaryKeyTable, kInvalidColumnProjection.
  static async::Task<Result<std::unique_ptr<Lookuper>>> open(Connection& connection, model::TablePath path,
                                                             LookupOptions options, async::Deadline deadline);
  // The same without a request.
  static Result<std::unique_ptr<Lookuper>> make(Connection& connection, model::TableInfo table,
                                                const LookupOptions& options = {});

  const model::TableInfo& table() const { return table_; }
  // Of the rows: the chosen columns.
  const std::vector<model::Column>& columns() const { return columns_; }
  // What a key has values for: the columns of the primary key, in its order.
  const std::vector<model::Column>& key_columns() const { return keys_.columns(); }
  // The same of the beginning of a key: its columns that are bucket keys or partition keys. kInvalidTable
  // when the table's rows can't be found so, with the reason.
  Result<std::vector<model::Column>> prefix_columns() const;

  // Nothing when there is no row of this key. kCorruptRecord: the key does not fit the table.
  async::Task<Result<std::optional<format::RowValue>>> lookup(format::RowValue key, async::Deadline deadline);
  // In the order of the keys.
  async::Task<Result<std::vector<std::optional<format::RowValue>>>> lookup_all(
      std::vector<format::RowValue> keys, async::Deadline deadline);
  // The same, but a key without a row gets one, with null in all columns outside the key except that whose
  // values the servers give. Of all that ask for a missing key at once, one inserts it, and all find its row.
  // kInvalidTable: the table is partitioned. kInvalidTargetColumn: other columns are NOT NULL, or the merge
  // engine takes whole rows only. kUnsupportedVersion from servers before Fluss 0.9.
  async::Task<Result<format::RowValue>> lookup_or_insert(format::RowValue key, async::Deadline deadline);
  async::Task<Result<std::vector<format::RowValue>>> lookup_or_insert_all(std::vector<format::RowValue> keys,
                                                                          async::Deadline deadline);
  // The rows with these keys in any bucket, including those that a client with another hash function wrote.
  // Fails if a key's partition does not exist. `origins`, if given, receives the bucket of each row.
  async::Task<Result<std::vector<format::RowValue>>> lookup_in_every_bucket(
      std::vector<format::RowValue> keys, async::Deadline deadline,
      std::vector<model::TableBucket>* origins = nullptr);
  // All rows whose keys begin so, in the order of their encoded keys. Those of the other bucket come last.
  async::Task<Result<std::vector<format::RowValue>>> prefix_lookup(format::RowValue prefix,
                                                                   async::Deadline deadline);
  // The rows that a scan of the KV stores has for these distinct keys or prefixes, whichever of Fluss's
  // clients wrote them. It never reads the lake. kRecordTooLarge if they exceed a limit, or if the prefixes
  // that go to one bucket together have more than 16 MiB.
  async::Task<Result<Matches>> match(std::vector<format::RowValue> keys, MatchOptions options,
                                     async::Deadline deadline);

  // When no lookup runs any more. Must run to its end before the lookuper goes away.
  async::Task<void> close();

 private:
  using Values = std::vector<std::vector<Slice>>;
  // Without one, each key goes to the bucket of its hash, and may be looked for in the lake.
  struct Route {
    const std::vector<model::BucketId>* buckets = nullptr;  // of each key; null: by its hash
    size_t first_copy = SIZE_MAX;  // The keys from here on go to their other_bucket().
    bool lacks_partition = false;  // ask() sets it.
  };
  using Routing = Route*;
  Lookuper(Connection& connection, model::TableInfo table, std::vector<model::Column> columns, TableKeys keys,
           const LookupOptions& options);

  async::Task<Result<Values>> find(const TableKeys* keys, LookupSender* sender,
                                   const std::vector<format::RowValue>& rows, async::Deadline deadline,
                                   Routing routing = nullptr);
  // Returns the route to the buckets that are tried first.
  Routing first_route() { return buckets_ == KeyBuckets::kOther ? &to_other_buckets_ : nullptr; }
  // Asks again for the keys without a value in `found`, and adds what it finds.
  async::Task<Status> find_missing(LookupSender* sender, const std::vector<format::RowValue>* keys,
                                   Values* found, async::Deadline deadline, Routing routing);
  async::Task<Status> ask(const TableKeys* keys, LookupSender* sender,
                          const std::vector<format::RowValue>* rows, std::shared_ptr<LookupRound> round,
                          async::Deadline deadline, Routing routing);
  // Returns nothing if the key need not be sent.
  static Result<std::optional<model::BucketId>> bucket_for(const TableKeys& keys, const format::RowValue& key,
                                                           size_t index, int32_t bucket_count,
                                                           Routing routing);
  async::Task<Result<std::shared_ptr<const Placement>>> place(std::string partition,
                                                              async::Deadline deadline);
  // Whether a partition that does not exist is to be looked for in the lake.
  bool may_be_in_lake(const std::string& partition) const;
  void forget_places();
  async::Task<Result<std::vector<format::RowValue>>> decode(std::vector<Slice> values,
                                                            async::Deadline deadline);

  Connection& connection_;
  const model::TableInfo table_;
  const std::vector<model::Column> columns_;
  const TableKeys keys_;
  const Result<TableKeys> prefixes_;
  const KeyBuckets buckets_;
  Route to_other_buckets_{.first_copy = 0};
  StoredRows rows_;
  std::map<std::string, std::shared_ptr<const Placement>> places_;  // by partition name, "" for the table
  LookupSender whole_;
  LookupSender inserting_;
  LookupSender by_prefix_;
  LookupSender by_small_prefix_;
};

}  // namespace strom::client
