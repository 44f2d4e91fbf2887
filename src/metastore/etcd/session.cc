#include "metastore/etcd/session.h"

#include <algorithm>

#include "base/logging.h"

namespace strom::metastore::etcd {

using async::Deadline;
using async::Task;

namespace {

// Renewals also find a member that hangs, on which watches would stay silent.
constexpr async::Duration kMaxRenewalInterval = std::chrono::seconds(2);
// The value of the session's key while it names no write.
constexpr const char* kNoWrite = "-";

Error incomplete_response() {
  return {ErrorCode::kNetwork, "etcd sent an incomplete response; check strom.etcd.endpoints"};
}

std::string lease_request(int64_t lease) { return fmt::format(R"({{"ID":"{}"}})", lease); }

}  // namespace

Task<Result<Response>> Session::call(Request request, Deadline deadline) {
  if (ended_) co_return *ended_;
  auto response = co_await gateway_.call(std::move(request), deadline);
  if (ended_) co_return *ended_;
  co_return response;
}

Task<Status> Session::begin(std::string previous_key) {
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(gateway_.config().session_timeout);
  const Deadline deadline = gateway_.patience();
  Transaction transaction;
  if (!previous_key.empty()) transaction.writes.push_back({std::move(previous_key)});
  while (true) {
    const Request grant("/v3/lease/grant", fmt::format(R"({{"TTL":"{}"}})", seconds.count()));
    const Response granted = STROM_CO_TRY(co_await call(grant, deadline));
    if (granted.lease == 0 || granted.ttl_seconds <= 0) co_return incomplete_response();
    lease_ = granted.lease;
    lifetime_ = std::chrono::seconds(granted.ttl_seconds);
    key_ = layout_.session_key(lease_);
    Request create = STROM_CO_TRY(with_own_key(transaction, kNoWrite));
    const auto created = co_await call(std::move(create), deadline);
    // A short lease can expire before its key is written.
    if (!created.ok() && created.error().message.contains("lease not found") &&
        !deadline.passed(gateway_.loop()))
      continue;
    if (!created.ok()) co_return created.error();
    STROM_CO_TRY(mark_after(*created, kNoWrite, known_));
    co_return Status();
  }
}

Task<void> Session::keep_alive() {
  while (!ended_) {
    const Deadline expiry = gateway_.after(lifetime_);
    co_await doubted_.wait(gateway_.after(std::min(lifetime_ / 4, kMaxRenewalInterval)));
    // After a pause of this process, etcd still gets the time to say whether the lease is alive.
    const Deadline deadline{std::max(expiry.at, gateway_.loop().now() + lifetime_ / 2), expiry.stop};
    const auto renewed = co_await call({"/v3/lease/keepalive", lease_request(lease_)}, deadline);
    if (!renewed.ok()) {
      end(renewed.error().message);
    } else if (renewed->ttl_seconds <= 0) {
      end("its lease has expired");
    }
  }
}

Task<void> Session::close() {
  if (ended_) co_return;
  ended_ = Error{ErrorCode::kNetwork, "the etcd session has ended", Cause::kMetastore};
  gateway_.stop();
  if (lease_ == 0) co_return;
  std::vector<async::Address> members = gateway_.endpoints();
  std::ranges::rotate(members, std::ranges::find(members, gateway_.endpoint()));
  for (const async::Address& member : members) {
    const Deadline deadline = Deadline::after(gateway_.loop(), kAnswerTime / 2);
    const auto revoked = co_await gateway_.ask(member, {"/v3/lease/revoke", lease_request(lease_)}, deadline);
    if (revoked.code() != ErrorCode::kNetwork) break;
  }
}

// The lease is left to expire, so that the next session can take over its nodes without a gap.
Error Session::end(std::string_view reason) {
  if (ended_) return *ended_;
  log_warn("metastore", "etcd session ended reason={}", reason);
  ended_ = make_error(ErrorCode::kNetwork, Cause::kMetastore, "the etcd session has ended: {}", reason);
  gateway_.stop();
  expired_();
  return *ended_;
}

// `before` is what was known when the request was sent.
Status Session::check_store(Revisions before, int64_t revision, const KeyValues& own_key) {
  if (lease_ != 0 && own_key.empty()) return end("its lease has expired, or etcd was emptied or replaced");
  if (revision < before.store || (lease_ != 0 && own_key[0].modified < before.key))
    return end("etcd was rolled back");
  known_.store = std::max(known_.store, revision);
  return {};
}

Task<Result<Response>> Session::read(std::vector<Read> reads, Deadline deadline) {
  reads.push_back({{layout_.session_key(lease_)}, true});
  const size_t count = reads.size();
  const Revisions before = known_;
  std::string body = STROM_CO_TRY(encode(Transaction{.reads = std::move(reads)}));
  Response response = STROM_CO_TRY(co_await call({kTransactionPath, std::move(body)}, deadline));
  if (response.ranges.size() != count) co_return incomplete_response();
  STROM_CO_TRY(check_store(before, response.revision, response.ranges.back()));
  response.ranges.pop_back();
  co_return response;
}

Task<Result<KeyValues>> Session::read_alone(Read read, Deadline deadline) {
  const Revisions before = known_;
  Response response = STROM_CO_TRY(co_await call({kRangePath, encode(read)}, deadline));
  const Request own_key(kRangePath, encode(Read{{layout_.session_key(lease_)}}));
  const Response own = STROM_CO_TRY(co_await call(own_key, deadline));
  STROM_CO_TRY(check_store(before, response.revision, own.keys));
  co_return std::move(response.keys);
}

Result<Request> Session::with_own_key(Transaction transaction, std::string mark) const {
  transaction.guards.push_back({{key_}, Guard::Kind::kModifiedAt, known_.key});
  transaction.writes.push_back({key_, std::move(mark), lease_});
  transaction.reads_on_failure = {Read{{key_}}};
  std::string body = STROM_TRY(encode(transaction));
  return Request(kTransactionPath, std::move(body));
}

// Returns the value that the session's key has after a request from with_own_key().
Result<std::string> Session::mark_after(const Response& response, const std::string& written,
                                        Revisions before) {
  if (!response.succeeded && response.ranges.size() != 1) return end(incomplete_response().message);
  const KeyValues own =
      response.succeeded ? KeyValues{{.value = written, .modified = response.revision}} : response.ranges[0];
  STROM_TRY(check_store(before, response.revision, own));
  known_.key = own[0].modified;
  return own[0].value;
}

// Makes sure that the last write is no longer under way, and returns the value of the session's key.
Task<Result<std::string>> Session::settle(bool answered) {
  const Revisions before = known_;
  if (answered) {
    const KeyValues own = STROM_CO_TRY(co_await read_alone({{key_}}, gateway_.patience()));
    co_return mark_after({.revision = known_.store, .ranges = {own}}, kNoWrite, before);
  }
  Request fence = STROM_CO_TRY(with_own_key({}, kNoWrite));
  const Response response = STROM_CO_TRY(co_await call(std::move(fence), gateway_.patience()));
  co_return mark_after(response, kNoWrite, before);
}

Task<Result<Session::Outcome>> Session::write(Transaction transaction, size_t round) {
  if (ended_) co_return *ended_;
  STROM_CHECK(lease_ != 0, "a write needs a lease");
  const Revisions before = known_;
  const std::string mark = std::to_string(++writes_);
  Request request = STROM_CO_TRY(with_own_key(std::move(transaction), mark));
  const auto response = co_await gateway_.attempt(std::move(request), round, gateway_.patience());
  if (response.ok()) {
    const std::string found = STROM_CO_TRY(mark_after(*response, mark, before));
    co_return found == mark ? Outcome::kApplied : Outcome::kConflict;
  }
  if (response.code() == ErrorCode::kRecordTooLarge) co_return response.error();
  // etcd may apply the write that exceeds its quota, and still report it as refused.
  const auto found = co_await settle(response.code() == kFull);
  if (!found.ok()) co_return end("the outcome of a write is unknown, because " + found.error().message);
  if (*found == mark) co_return Outcome::kApplied;
  if (response.code() == ErrorCode::kNetwork || response.code() == ErrorCode::kAuthenticate)
    co_return Outcome::kLost;
  co_return response.error();
}

}  // namespace strom::metastore::etcd
