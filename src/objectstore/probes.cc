#include "objectstore/probes.h"

#include <algorithm>
#include <array>

#include "base/contains.h"
#include "base/crc32c.h"
#include "base/logging.h"

namespace strom::objectstore {

using async::Task;

namespace {

constexpr async::Duration kProbeInterval = std::chrono::hours(1);
// refresh() comes a little earlier than a write would probe.
constexpr async::Duration kRefreshInterval = std::chrono::minutes(59);
// A failed probe is repeated sooner, so that a corrected bucket is soon usable.
constexpr async::Duration kFailedProbeInterval = std::chrono::seconds(5);
constexpr async::Duration kFailedRefreshInterval = std::chrono::minutes(1);

constexpr std::string_view kProbeContent = "strom";
constexpr std::string_view kOtherContent = "other";
constexpr auto kMismatchCodes = std::to_array<std::string_view>(
    {"BadDigest", "XAmzContentChecksumMismatch", "Crc64Mismatch", "Md5Mismatch"});

// Probes go to the root directory if there is one, where nothing takes them for a table's files.
Location probe_directory(const Config& config, const Location& object) {
  for (const Location& root : config.roots) {
    if (root.bucket == object.bucket && object.key.starts_with(root.prefix())) return root;
  }
  const size_t slash = object.key.rfind('/');
  return object.with_key(slash == std::string::npos ? std::string() : object.key.substr(0, slash));
}

// Each has a name of its own, because a late request of an earlier probe would change the answer.
Location new_probe(const Objects& objects, const Location& directory) {
  return directory.with_key(
      fmt::format("{}{}{:016x}", directory.prefix(), kProbePrefix, objects.context().runtime.random()));
}

// Writes kProbeContent with the checksum of `claimed`.
Task<Result<Response>> put_probe(Objects& objects, const Location& probe, Checksum checksum,
                                 std::string_view claimed) {
  const Payload payload{Slice::copy(as_bytes(kProbeContent)), checksum,
                        checksum_header(checksum, as_bytes(claimed), crc32c(as_bytes(claimed)))};
  Request request = objects.context().protocol.put(probe, payload, "");
  request.may_hedge = true;
  return objects.send("probe", probe, std::move(request));
}

Task<Result<bool>> create_probe(Objects& objects, const Location& probe) {
  return objects.put_if_absent(probe, Slice::copy(as_bytes(kProbeContent)), crc32c(as_bytes(kProbeContent)));
}

// Other statuses are about the login or the bucket, and say nothing about the request's headers.
bool is_about_request(const Response& response) { return response.status == 400 || response.status == 501; }

}  // namespace

// A store that verifies the first checksum needs one request, and is left with no object.
Task<Result<std::optional<Checksum>>> Probes::find_checksum(Objects objects, Location directory) {
  const Location probe = new_probe(objects, directory);
  std::optional<Error> refusal;
  std::optional<Checksum> verified;
  bool is_written = false;
  for (const Checksum checksum : objects.context().protocol.checksums()) {
    Response response = STROM_CO_TRY(co_await put_probe(objects, probe, checksum, kOtherContent));
    if (response.succeeded()) {
      is_written = true;
      continue;
    }
    const bool is_mismatch = contains(kMismatchCodes, error_code_of(response));
    // The store may reject the header whatever its value.
    if (!is_mismatch && is_about_request(response))
      response = STROM_CO_TRY(co_await put_probe(objects, probe, checksum, kProbeContent));
    is_written = is_written || response.succeeded();
    if (is_mismatch || response.succeeded()) {
      verified = checksum;
      break;
    }
    refusal = objects.rejected("probe", probe, response);
    if (!is_about_request(response)) break;
  }
  if (is_written) (void)co_await objects.remove(probe);
  if (!verified && !is_written && refusal) co_return *refusal;
  co_return verified;
}

Task<Result<std::string>> Probes::find_conditional_fault(Objects objects, Location directory) {
  const Location probe = new_probe(objects, directory);
  const std::string_view condition = objects.context().protocol.condition();
  const Result<bool> first = co_await create_probe(objects, probe);
  const Result<bool> second = first.ok() && *first ? co_await create_probe(objects, probe) : first;
  Result<std::string> fault = std::string();
  if (second.ok()) {
    if (*second) fault = fmt::format("ignores conditional writes ({})", condition);
    if (!*first) fault = fmt::format("rejects the conditional write ({}) of a new object", condition);
  } else if (second.code() != ErrorCode::kStorage || second.cause() == Cause::kDenied ||
             objects.deadline().stopped()) {
    fault = second.error();
  } else {
    // The rejection was about the condition only if a plain write succeeds, and another create fails again.
    const Status plain = co_await objects.put(probe, Slice(), crc32c(ByteView()));
    const Result<bool> again =
        plain.ok() ? co_await create_probe(objects, probe) : Result<bool>(plain.error());
    if (plain.ok() && again.code() == ErrorCode::kStorage && !objects.deadline().stopped()) {
      fault = fmt::format("rejects conditional writes ({}): {}", condition, again.error().message);
    } else if (!again.ok()) {
      fault = again.error();
    } else if (*again) {
      fault = fmt::format("ignores conditional writes ({})", condition);
    }
  }
  if (fault.ok() || first.ok()) (void)co_await objects.remove(probe);
  co_return fault;
}

Task<Result<Checksum>> Probes::checksum(Objects objects, Location object) {
  const Checksum guess = objects.context().protocol.checksums().back();
  {
    const std::scoped_lock lock(mutex_);
    Bucket& bucket = buckets_[object.bucket];
    auto& known = bucket.checksum;
    const async::Instant now = objects.loop().now();
    const bool is_fresh = known.value && now - known.at < kProbeInterval;
    if (is_fresh || known.is_probing || now < bucket.refused_until)
      co_return known.value ? known.value->value_or(guess) : guess;
    known.is_probing = true;
  }
  const Location directory = probe_directory(objects.context().config, object);
  const auto found = co_await find_checksum(objects, directory);
  const std::scoped_lock lock(mutex_);
  auto& known = buckets_[object.bucket].checksum;
  known.is_probing = false;
  if (found.ok()) {
    if (!*found && (!known.value || *known.value))
      log_warn("s3", "the object store verifies no checksum of an upload directory={}", directory.uri());
    known = {.value = std::optional<std::optional<Checksum>>(std::in_place, *found),
             .at = objects.loop().now()};
  } else if (!known.value && (fs::is_transient(found.error()) || objects.deadline().stopped())) {
    co_return found.error();
  } else {
    buckets_[object.bucket].refused_until = objects.loop().now() + kFailedRefreshInterval;
  }
  // After a refused probe, the write reports why, or succeeds with the checksum that every store knows.
  co_return known.value ? known.value->value_or(guess) : guess;
}

Task<Result<std::string>> Probes::probe_conditional_writes(Objects objects, Location directory) {
  const auto found = co_await find_conditional_fault(objects, directory);
  const std::scoped_lock lock(mutex_);
  auto& known = buckets_[directory.bucket].fault;
  known.is_probing = false;
  if (!found.ok()) {
    if (!known.value) co_return found.error();
    known.at = std::max(known.at, objects.loop().now() + (kFailedRefreshInterval - kRefreshInterval));
    co_return *known.value;
  }
  if (found->empty() && known.value && !known.value->empty())
    log_info("s3", "the object store honours conditional writes again directory={}", directory.uri());
  if (!found->empty() && (!known.value || known.value->empty()))
    log_warn("s3", "the object store lacks conditional writes directory={} reason={}", directory.uri(),
             *found);
  known = {.value = *found, .at = objects.loop().now()};
  co_return *found;
}

Task<Status> Probes::require_conditional_writes(Objects objects, Location object, Use use) {
  const Location directory = probe_directory(objects.context().config, object);
  std::optional<std::string> fault;
  {
    const std::scoped_lock lock(mutex_);
    Bucket& bucket = buckets_[object.bucket];
    if (use == Use::kCreate) bucket.creates_in = directory;
    auto& known = bucket.fault;
    const async::Duration valid = known.value == std::string() ? kProbeInterval : kFailedProbeInterval;
    // Somebody who tries a feature may have just changed the bucket.
    if (use == Use::kCreate && (known.is_probing || objects.loop().now() - known.at < valid))
      fault = known.value;
    if (!fault) known.is_probing = true;
  }
  if (!fault) fault = STROM_CO_TRY(co_await probe_conditional_writes(objects, directory));
  if (fault->empty()) co_return Status();
  co_return make_error(ErrorCode::kInvalidConfig, "the store of {} {}", directory.uri(), *fault);
}

Task<void> Probes::refresh(Objects objects) {
  std::vector<Location> due;
  {
    const std::scoped_lock lock(mutex_);
    for (auto& [name, bucket] : buckets_) {
      auto& known = bucket.fault;
      if (!bucket.creates_in || !known.value || known.is_probing) continue;
      if (objects.loop().now() - known.at <
          (known.value->empty() ? kRefreshInterval : kFailedRefreshInterval))
        continue;
      known.is_probing = true;
      due.push_back(*bucket.creates_in);
    }
  }
  for (Location& directory : due) (void)co_await probe_conditional_writes(objects, std::move(directory));
}

std::vector<std::string> Probes::weaknesses() const {
  const std::scoped_lock lock(mutex_);
  std::vector<std::string> found;
  for (const auto& [name, bucket] : buckets_) {
    if (bucket.creates_in && bucket.fault.value && !bucket.fault.value->empty())
      found.push_back(fmt::format("the store of {} {}", bucket.creates_in->uri(), *bucket.fault.value));
  }
  return found;
}

}  // namespace strom::objectstore
