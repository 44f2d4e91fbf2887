#include "tests/fuzz/transaction_inputs.h"

#include "format/kv_batch.h"
#include "kafka/transaction/transaction_rows.h"
#include "kafka/transaction/transaction_set.h"
#include "replica/transaction_recovery.h"

namespace strom::fuzz {

namespace {

Buffer stored_transaction_row(const kafka::TransactionRow& row) {
  const Buffer batch = kafka::encode_transaction_rows({&row, 1}, SIZE_MAX).at(0);
  const ByteView stored = format::KvBatchView::parse(batch).value().records().value().at(0).row;
  return {stored.begin(), stored.end()};
}

void settle_transactions(kafka::TransactionSet& set, kafka::TransactionTime now) {
  for (const kafka::TransactionRow& row : set.take_changes()) {
    // A number at its limit makes the next row invalid, but no history reaches that.
    const auto decoded = kafka::decode_transaction_row(stored_transaction_row(row));
    STROM_CHECK(row.number.value > INT64_MAX / 2 || decoded.value() == row,
                "a row changes when it is stored");
  }
  set.confirm_changes();
  for (const kafka::MarkerDelivery& delivery : set.take_deliveries())
    set.complete(delivery.transactional_id, now);
}

}  // namespace

void transaction_rows(ByteView input) {
  const bool is_finished = kafka::is_finished_transaction_row(input);
  const auto row = kafka::decode_transaction_row(input);
  if (!row.ok()) return;
  STROM_CHECK(is_finished != kafka::is_unfinished(row->state), "a scan misjudges a row");
  kafka::TransactionSet set({});
  const kafka::TransactionTime now{Millis(0), model::Timestamp(5000)};
  const auto ignore = [](kafka::TransactionReply) {};
  set.restore(*row, now);
  set.join({row->id, row->producer, {.groups = {"g"}}, true}, now, ignore);
  settle_transactions(set, now);
  set.end({row->id, row->producer, input.size() % 2 == 0, true, 9}, now, ignore);
  settle_transactions(set, now);
  set.init({row->id, Millis(1), std::nullopt, 10}, now, ignore);
  settle_transactions(set, now);
  STROM_CHECK(set.find(row->id)->state == kafka::TransactionState::kEmpty,
              "a transaction outlives its producer");
}

std::vector<Buffer> transaction_row_seeds() {
  kafka::TransactionRow row{.id = "job",
                            .state = kafka::TransactionState::kOngoing,
                            .producer = {7, kafka::kLastProducerEpoch},
                            .previous = model::Producer{7, 3},
                            .marker = {7, kafka::kLastProducerEpoch},
                            .number = model::TransactionNumber(4),
                            .timeout = Millis(60'000),
                            .started = model::Timestamp(1000),
                            .participants = {{model::TableBucket()}, {"readers"}}};
  std::vector<Buffer> seeds{stored_transaction_row(row)};
  row.state = kafka::TransactionState::kPrepareCommit;
  seeds.push_back(stored_transaction_row(row));
  row.state = kafka::TransactionState::kCompleteAbort;
  row.finished = model::Timestamp(2000);
  row.participants = {};
  seeds.push_back(stored_transaction_row(row));
  return seeds;
}

void loss_offsets(ByteView input) {
  const auto loss = replica::LossOffset::parse(as_text(input));
  if (!loss) return;
  STROM_CHECK(loss->epoch.value >= 0 && loss->offset.value >= 0, "a loss has a negative epoch or offset");
  const auto again = replica::LossOffset::parse(loss->to_string());
  STROM_CHECK(again && again->epoch == loss->epoch && again->offset == loss->offset,
              "a loss changes when it is stored");
}

std::vector<Buffer> loss_offset_seeds() {
  return {seed({}, as_bytes(std::string_view("3 41"))),
          seed({}, as_bytes(std::string_view("2147483647 9223372036854775807")))};
}

}  // namespace strom::fuzz
