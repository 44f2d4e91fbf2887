#include "tests/sim/transactions/producer.h"

#include "kafka/group/membership_messages.h"
#include "kafka/group/offset_messages.h"
#include "kafka/messages/init_producer_id.h"
#include "kafka/transaction/producer_messages.h"

namespace strom::sim {

using async::Task;
using kafka::Code;
using namespace std::chrono_literals;

namespace {

constexpr int32_t kTransactionTimeoutMs = 3'000;
constexpr int kAttempts = 10;
constexpr uint64_t kCompactedKeys = 6;

// Each request is about at most one partition.
template <class Response>
Code only_error(const Response& response) {
  if constexpr (requires { response.groups; }) {
    const auto& group = response.groups.at(0);
    return group.error != Code::kNone ? group.error : group.topics.at(0).partitions.at(0).error;
  } else if constexpr (requires { response.topics; }) {
    return response.topics.at(0).partitions.at(0).error;
  } else {
    return response.error;
  }
}

}  // namespace

TransactionalProducer::TransactionalProducer(TransactionSite site, int index, Settings settings)
    : site_(site),
      settings_(settings),
      id_(fmt::format("job-{}", settings.job)),
      caller_(site.world, fmt::format("producer-{}", index)),
      may_be_fenced_(!settings.is_alone) {}

Task<std::string> TransactionalProducer::locate(Target target) {
  if (servers_.contains(target)) co_return servers_[target];
  if (target.kind == Target::Kind::kPartition)
    co_return servers_[target] = site_.cluster.leader_of(site_.ledger.partitions()[target.partition].bucket);
  kafka::FindCoordinatorRequest request{kafka::FindCoordinatorRequest::kTransaction, {id_}};
  if (target.kind == Target::Kind::kGroup)
    request = {kafka::FindCoordinatorRequest::kGroup, {group_of_job(settings_.job)}};
  const auto found = co_await caller_.call<kafka::FindCoordinatorResponse>(site_.cluster.any_tablet_server(),
                                                                           4, std::move(request));
  if (!found.ok() || found->coordinators.at(0).error != Code::kNone) co_return std::string();
  co_return servers_[target] = found->coordinators[0].host;
}

// Retries as a client does. The code is retriable if all attempts have failed.
template <class Response, class Request>
Task<TransactionalProducer::Reply<Response>> TransactionalProducer::send(Target target, int16_t version,
                                                                         Request request, bool may_stray) {
  async::SimWorld& world = site_.world;
  Reply<Response> reply;
  for (int attempt = 0; attempt < kAttempts && !caller_.scope().stopping(); ++attempt) {
    const std::string server = co_await locate(target);
    reply.code = Code::kRequestTimedOut;
    if (may_stray && world.chance(0.04)) {
      caller_.send_late(server, version, request);
      reply.had_other_attempt = reply.may_arrive_later = true;
      // The client may give up on a delayed batch, and abort.
      if (target.kind == Target::Kind::kPartition && world.chance(0.5)) break;
      continue;
    }
    auto response = co_await caller_.call<Response>(server, version, request);
    if (response.ok()) {
      reply.response = *std::move(response);
      reply.code = only_error(reply.response);
    }
    if (!is_retriable_code(reply.code)) {
      if (!may_stray || !world.chance(0.04)) break;
      caller_.send_late(server, version, request);
      reply.may_arrive_later = true;
      break;
    }
    reply.had_other_attempt = true;
    if (reply.code != Code::kConcurrentTransactions) reply.may_arrive_later = true;
    servers_.erase(target);
    co_await caller_.pause(20ms, 300ms);
  }
  co_return reply;
}

// Returns whether the request has succeeded. Only a restore may make a broker forget a producer's batches.
bool TransactionalProducer::check(Code code, kafka::ApiKey request) {
  using enum Code;
  site_.history.trace(fmt::format("{} {} {}", machine(), static_cast<int>(request), static_cast<int>(code)));
  const bool is_fenced = code == kProducerFenced || code == kInvalidProducerEpoch ||
                         code == kInvalidTxnState || code == kTransactionAbortable;
  const bool is_forgotten =
      code == kInvalidProducerIdMapping || code == kOutOfOrderSequenceNumber || code == kUnknownProducerId;
  if (code != kNone && !is_retriable_code(code) && !is_fenced &&
      !(is_forgotten && site_.ledger.restores() > 0)) {
    site_.history.violated("{} got the unexpected error {} for {}", machine(), static_cast<int>(code),
                           kafka::api_of(request).name);
  }
  return code == kNone;
}

Task<void> TransactionalProducer::run() {
  while (co_await caller_.pause(5ms, 200ms)) {
    if (site_.world.chance(0.1)) co_await send_plain_record();
    bool goes_on = true;
    if (!producer_ || needs_new_epoch_) goes_on = co_await initialize();
    if (goes_on && (!position_ || site_.world.chance(0.2))) goes_on = co_await fetch_position();
    if (goes_on) goes_on = co_await transact();
    if (goes_on) continue;
    needs_new_epoch_ = true;
    co_await caller_.pause(50ms, settings_.is_alone ? 500ms : 3000ms);
  }
}

// It recovers with its last epoch (KIP-360), or else starts as a new instance.
Task<bool> TransactionalProducer::initialize() {
  kafka::InitProducerIdRequest request{id_, kTransactionTimeoutMs};
  if (producer_ && site_.world.chance(0.5)) {
    request.producer_id = producer_->id;
    request.producer_epoch = producer_->epoch;
  }
  producer_.reset();
  position_.reset();
  const auto reply = co_await send<kafka::InitProducerIdResponse>({}, settings_.protocol == 2 ? 5 : 4,
                                                                  std::move(request), !settings_.is_alone);
  may_be_fenced_ |= reply.may_arrive_later && !producer_ids_.empty();
  if (!check(reply.code, kafka::ApiKey::kInitProducerId)) co_return false;
  producer_ = model::Producer{reply.response.producer_id, reply.response.producer_epoch};
  producer_ids_.insert(producer_->id);
  sequences_.clear();
  needs_new_epoch_ = false;
  co_return true;
}

Task<bool> TransactionalProducer::fetch_position() {
  const int64_t floor = site_.ledger.acknowledged_position(job());
  const int restores = site_.ledger.restores();
  kafka::OffsetFetchRequest request{.groups = {{group_of_job(job())}}, .require_stable = true};
  request.groups[0].topics.emplace().push_back({kJobInputTopic, {input_of_job(job())}});
  const auto reply =
      co_await send<kafka::OffsetFetchResponse>({Target::Kind::kGroup}, 8, std::move(request), false);
  if (!check(reply.code, kafka::ApiKey::kOffsetFetch) || restores != site_.ledger.restores()) co_return false;
  const auto& fetched = reply.response.groups[0].topics[0].partitions[0];
  site_.ledger.fetch_position(job(), fetched.offset, fetched.metadata, floor);
  position_ = std::max<int64_t>(fetched.offset, 0);
  co_return true;
}

Task<void> TransactionalProducer::fetch_last_position(std::optional<bool>* fetched) {
  *fetched = co_await fetch_position();
}

bool TransactionalProducer::report_position() {
  std::optional<bool> fetched;
  caller_.start(fetch_last_position(&fetched));
  site_.world.run_until([&fetched] { return fetched.has_value(); }, 1min);
  caller_.stop();
  return fetched.value_or(false);
}

kafka::ProduceRequest TransactionalProducer::produce_request(size_t transaction, size_t partition,
                                                             kafka::BatchHeader header,
                                                             std::vector<size_t>& records) {
  header.compression = site_.world.chance(0.2) ? kafka::Compression::kLz4 : kafka::Compression::kNone;
  kafka::BatchBuilder builder(header);
  const int64_t now = caller_.runtime().clock().wall_ms();
  for (size_t i = 0; i < records.size(); ++i) {
    const std::string key = fmt::to_string(site_.world.random(1, kCompactedKeys));
    records[i] = site_.ledger.add_record(transaction, partition, key);
    const std::string value = fmt::to_string(records[i]);
    builder.add({model::Offset(static_cast<int64_t>(i)), now, as_bytes(key), as_bytes(value)});
  }
  const TopicPartition& target = site_.ledger.partitions()[partition];
  kafka::ProduceRequest request{.timeout_ms = 1500};
  request.topics.resize(1);
  request.topics[0].name = target.topic;
  request.topics[0].partitions.push_back(
      {target.bucket.bucket.value, {Slice::own(std::move(builder).finish())}});
  return request;
}

// It is sent once, since a retry could duplicate it.
Task<void> TransactionalProducer::send_plain_record() {
  TransactionLedger& ledger = site_.ledger;
  const Target target{Target::Kind::kPartition, site_.world.random(0, ledger.partitions().size() - 1)};
  const std::string server = co_await locate(target);
  const size_t transaction = ledger.begin(std::nullopt);
  std::vector<size_t> records(1);
  kafka::ProduceRequest request = produce_request(transaction, target.partition, {}, records);
  ledger.request_commit(transaction);
  const auto response = co_await caller_.call<kafka::ProduceResponse>(server, 9, std::move(request));
  if (!response.ok() || only_error(*response) != Code::kNone) co_return;
  ledger.acknowledge(records[0], response->topics[0].partitions[0].base_offset);
  ledger.confirm_commit(transaction);
}

Task<bool> TransactionalProducer::produce(size_t transaction, size_t partition) {
  if (settings_.protocol == 1 && added_.insert(partition).second) {
    const TopicPartition& target = site_.ledger.partitions()[partition];
    kafka::AddPartitionsToTxnRequest request{id_, producer_->id, producer_->epoch};
    request.topics.push_back({target.topic, {target.bucket.bucket.value}});
    const auto added = co_await send<kafka::AddPartitionsToTxnResponse>({}, 3, std::move(request));
    if (!check(added.code, kafka::ApiKey::kAddPartitionsToTxn)) co_return false;
  }
  std::vector<size_t> records(site_.world.random(1, 3));
  const kafka::BatchHeader header{.flags = kafka::BatchHeader::kTransactional,
                                  .producer_id = producer_->id,
                                  .producer_epoch = producer_->epoch,
                                  .base_sequence = sequences_[partition]};
  sequences_[partition] += static_cast<int32_t>(records.size());
  kafka::ProduceRequest request = produce_request(transaction, partition, header, records);
  request.transactional_id = id_;
  const auto reply = co_await send<kafka::ProduceResponse>(
      {Target::Kind::kPartition, partition}, settings_.protocol == 2 ? 12 : 9, std::move(request));
  if (!check(reply.code, kafka::ApiKey::kProduce)) co_return false;
  int64_t offset = reply.response.topics[0].partitions[0].base_offset;
  for (const size_t record : records) site_.ledger.acknowledge(record, offset++);
  co_return true;
}

Task<bool> TransactionalProducer::commit_position(size_t transaction, int64_t position) {
  if (settings_.protocol == 1) {
    kafka::AddOffsetsToTxnRequest request{id_, producer_->id, producer_->epoch, group_of_job(job())};
    const auto added = co_await send<kafka::AddOffsetsToTxnResponse>({}, 3, std::move(request));
    if (!check(added.code, kafka::ApiKey::kAddOffsetsToTxn)) co_return false;
  }
  kafka::TxnOffsetCommitRequest request{id_, group_of_job(job()), producer_->id, producer_->epoch};
  request.topics.resize(1);
  request.topics[0].name = kJobInputTopic;
  auto& offset = request.topics[0].partitions.emplace_back();
  offset.index = input_of_job(job());
  offset.offset = position;
  offset.metadata = fmt::to_string(transaction);
  const auto reply = co_await send<kafka::TxnOffsetCommitResponse>(
      {Target::Kind::kGroup}, settings_.protocol == 2 ? 5 : 3, std::move(request));
  needs_new_epoch_ |= settings_.protocol == 1 && reply.may_arrive_later;
  co_return check(reply.code, kafka::ApiKey::kTxnOffsetCommit);
}

Task<bool> TransactionalProducer::end(size_t transaction, bool commits) {
  TransactionLedger& ledger = site_.ledger;
  const kafka::EndTxnRequest request{id_, producer_->id, producer_->epoch, commits};
  const bool raises_epoch = settings_.protocol == 2;
  if (commits) ledger.request_commit(transaction);
  const auto reply = co_await send<kafka::EndTxnResponse>({}, raises_epoch ? 5 : 3, request);
  needs_new_epoch_ |= !raises_epoch && reply.may_arrive_later;
  // In version 2, only another InitProducerId may keep a repeated commit from getting the first one's
  // outcome.
  const bool is_repeatable = raises_epoch && !may_be_fenced_;
  if (!check(reply.code, kafka::ApiKey::kEndTxn)) {
    if (commits && !is_retriable_code(reply.code) && (is_repeatable || !reply.had_other_attempt))
      ledger.refuse_commit(transaction);
    co_return false;
  }
  if (commits) ledger.confirm_commit(transaction);
  // Flink repeats a commit on recovery, in either version.
  if (commits && is_repeatable && site_.world.chance(0.1)) {
    const auto again = co_await send<kafka::EndTxnResponse>({}, site_.world.chance(0.5) ? 5 : 3, request);
    if (again.code != Code::kNone && !is_retriable_code(again.code)) ledger.refuse_commit(transaction);
  }
  if (!raises_epoch) co_return true;
  producer_ = model::Producer{reply.response.producer_id, reply.response.producer_epoch};
  sequences_.clear();
  co_return true;
}

Task<bool> TransactionalProducer::transact() {
  async::SimWorld& world = site_.world;
  const int64_t to = *position_ + static_cast<int64_t>(world.random(1, 5));
  const size_t transaction = site_.ledger.begin(TransactionLedger::Input{job(), *position_, to});
  added_.clear();
  bool is_whole = true;
  for (uint64_t batches = world.random(1, 4); batches > 0 && is_whole; --batches) {
    is_whole = co_await produce(transaction, world.random(0, site_.ledger.partitions().size() - 1));
    co_await caller_.pause(0ms, 40ms);
  }
  if (is_whole) is_whole = co_await commit_position(transaction, to);
  // A batch that was not acknowledged leaves a gap in the sequence.
  needs_new_epoch_ |= !is_whole && settings_.protocol == 1;
  if (world.chance(0.03)) co_return false;                 // The instance crashes.
  if (world.chance(0.03)) co_await caller_.pause(2s, 4s);  // It races with the timeout.
  if (caller_.scope().stopping()) co_return false;
  const bool commits = is_whole && world.chance(0.75);
  if (!co_await end(transaction, commits)) co_return false;
  if (commits) position_ = to;
  // This gives a delayed batch the time to arrive after the marker, before a new epoch fences it.
  if (!is_whole && world.chance(0.5)) co_await caller_.pause(100ms, 2s);
  co_return true;
}

}  // namespace strom::sim
