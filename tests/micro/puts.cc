// Puts into primary-key tables, from the client's batch to the changelog and the state, and lookups.
#include "kv/prefix_reader.h"
#include "kv/put_merge.h"
#include "kv/row_cache.h"
#include "kv/scan.h"
#include "rpc/messages/prefix_lookup.h"
#include "rpc/messages/value_lists.h"
#include "tests/micro/cases.h"
#include "tests/micro/inputs.h"

namespace strom::micro {

using format::KvBatchView;
using kv::StoredValues;

namespace {

constexpr size_t kRows = 1000;

struct Put {
  std::shared_ptr<kv::Table> table;
  Buffer records;
  StoredValues old;  // of the rows' keys
  kv::MergeRequest request = {};

  // The rows replace others.
  Put over_rows() && {
    const auto batch = KvBatchView::parse(records).value();
    const auto rows = batch.records().value();
    for (size_t i = 0; i < rows.size(); ++i)
      old[i] = Slice::own(format::KvValue{batch.schema(), rows[i].row}.encode());
    return std::move(*this);
  }
};

Put put_into(const model::Properties& properties, size_t rows = kRows) {
  const auto info = std::make_shared<const model::TableInfo>(orders(properties));
  const std::shared_ptr<const model::Schema> schema(info, &info->schema);
  const auto schemas = std::make_shared<const kv::Schemas>(std::map{std::pair(info->schema_id, schema)});
  return {kv::Table::make(info, schemas).value(), encode_put(*info, some_orders(rows)), StoredValues(rows)};
}

struct Written {
  Buffer changelog;
  kv::BufferedPut changes;
};

// The steps of KvTablet::put() between the request and the log.
Written merge(const Put& put) {
  const auto batch = KvBatchView::parse(put.records).value();
  batch.check_crc().value();
  const auto records = batch.records().value();
  const auto merger = put.table->merger(put.request).value();
  kv::PutMerge merge(*put.table, *merger, batch.schema(), records);
  kv::ChangelogBuilder changelog(put.table->rows(), batch.writer(), batch.sequence());
  changelog.reserve(records.size(), put.records.size());
  kv::IdPool ids;
  merge.run(put.old, ids, changelog).value();
  kv::ChangeCopier changes;
  merge.copy_changes(changes);
  return {std::move(changelog).finish().value(), std::move(changes).finish({})};
}

Case merge_case(std::string name, Put put) {
  return {std::move(name), put.old.size(), [put = std::move(put)] { merge(put); }};
}

// The state of a bucket after a restart.
Case read_changelog(Put put) {
  return {"puts/read_changelog", kRows, [table = put.table, changelog = merge(put).changelog] {
            kv::read_changes(format::LogBatchView::parse(changelog).value(), *table->rows(), table->keys())
                .value();
          }};
}

// From the buffer to the rows that lookups find without the store.
struct State {
  State() : put(merge(put_into({}))) { apply(); }
  void apply() {
    buffer.add(put.changes);
    rows.apply(buffer.oldest().changes);
    buffer.drop_oldest();
  }

  Written put;
  kv::PreWriteBuffer buffer;
  kv::RowCache cache{16 << 20};
  kv::CachedRows rows{cache, true};
};

Case apply() {
  return {"puts/apply", kRows, [state = std::make_shared<State>()] { state->apply(); }};
}

Case lookup() {
  constexpr size_t kKeys = 128;  // of one request of the Java client
  const auto state = std::make_shared<State>();
  std::vector<kv::HashedKey> keys;
  for (const kv::StoreChange& change : std::span(state->put.changes.changes).first(kKeys))
    keys.push_back(change.key);
  return {"puts/lookup", kKeys, [state, keys] {
            StoredValues values(keys.size());
            STROM_CHECK(state->rows.read(keys, values).empty(), "all rows are in memory");
          }};
}

// Has the same rows after every key, so that the cases count only what happens outside the store.
class RepeatingCursor final : public kv::StoreCursor {
 public:
  explicit RepeatingCursor(size_t rows) : rows_(rows) {}

  Result<bool> visit(ByteView, kv::RowVisitor& visitor) override {
    while (left_ > 0) {
      --left_;
      if (!visitor.visit(value_)) return true;
    }
    return false;
  }
  Result<bool> next() override { return left_ > 0 && left_-- > 0; }
  void seek(ByteView) override { left_ = rows_; }
  Result<bool> move_before(ByteView) override { return false; }
  void pause() override {}
  const kv::StateMark& mark() const override { return mark_; }
  ByteView key() const override { return {}; }
  ByteView value() const override { return value_; }

 private:
  const size_t rows_;
  size_t left_ = 0;
  const kv::StateMark mark_;
  const Buffer value_ = Buffer(140);
};

// From the store's iterator to the body of the response.
Case prefix_lookup() {
  constexpr size_t kPrefixes = 128;
  constexpr size_t kRowsPerPrefix = 10;
  return {
      "puts/prefix_lookup", kPrefixes * kRowsPerPrefix, [prefixes = std::vector<Slice>(kPrefixes)] {
        struct Sink final : kv::PrefixSink {
          void begin_prefix() override { lists.begin_list(); }
          void add(ByteView value) override { lists.add(value); }
          rpc::ValueListWriter lists;
        } sink;
        RepeatingCursor cursor(kRowsPerPrefix);
        kv::ValueReader values;
        kv::read_prefixes(cursor, values, prefixes, sink).value();
        rpc::PrefixLookupResponse{.buckets = {{.encoded_lists = std::move(sink.lists).finish()}}}.encode();
      }};
}

Case scan() {
  constexpr size_t kPageRows = 10'000;
  return {"puts/scan", kPageRows, [] {
            RepeatingCursor cursor(kPageRows);
            cursor.seek({});
            kv::ValueReader values;
            kv::read_scan_page(cursor, values, {}).value();
          }};
}

}  // namespace

std::vector<Case> put_cases() {
  const model::Properties plain{{"table.log.arrow.compression.type", "NONE"}};
  model::Properties sums = plain;
  sums.set(model::kMergeEngineKey, "aggregation");
  Put partial = put_into(plain).over_rows();
  partial.request.target_columns = {0, 1, kPieces};
  return {merge_case("puts/insert", put_into(plain)),
          merge_case("puts/update", put_into(plain).over_rows()),
          merge_case("puts/update_column", std::move(partial)),
          merge_case("puts/aggregate", put_into(sums).over_rows()),
          merge_case("puts/update_compressed", put_into({}).over_rows()),
          merge_case("puts/update_alone", put_into({}, 1).over_rows()),
          read_changelog(put_into(plain).over_rows()),
          apply(),
          lookup(),
          prefix_lookup(),
          scan()};
}

}  // namespace strom::micro
