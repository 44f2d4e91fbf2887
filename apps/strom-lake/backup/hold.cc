#include "hold.h"

#include <algorithm>

namespace strom::app {

using HoldAction = client::HoldRequest::Action;

namespace {

constexpr Millis kHoldPollPause{250};
constexpr Millis kLongestRenewalPause = std::chrono::seconds(5);
constexpr Millis kBriefHoldTimeout = std::chrono::seconds(3);

}  // namespace

BackupHold::~BackupHold() {
  session_.run([this](async::Deadline) { return scope_.stop(); });
  if (is_held_) ask_briefly(HoldAction::kRelease);
}

bool BackupHold::stands() { return ask_briefly(HoldAction::kRenew); }

bool BackupHold::ask_briefly(HoldAction action) {
  const auto response = session_.run([&](async::Deadline) {
    return client::hold_backup(session_.connection(), {.action = action, .run = run_},
                               async::Deadline::after(scope_.loop(), kBriefHoldTimeout));
  });
  return response.ok();
}

Result<client::HoldResponse> BackupHold::ask(client::HoldRequest request) {
  STROM_TRY(check());
  request.run = run_;
  return session_.run(
      [&](async::Deadline until) { return client::hold_backup(session_.connection(), request, until); });
}

Result<client::HoldResponse> BackupHold::take(const std::string& destination,
                                              const std::function<void(const std::string&)>& on_wait) {
  const client::HoldRequest request{.action = HoldAction::kTake, .destination = destination};
  client::HoldResponse response = STROM_TRY(ask(request));
  if (response.held_for) on_wait(*response.held_for);
  while (response.held_for) {
    session_.run([this](async::Deadline) { return session_.connection().pause(kHoldPollPause, {}); });
    response = STROM_TRY(ask(request));
  }
  is_held_ = true;
  const Millis pause = std::clamp<Millis>(response.timeout / 5, Millis(1), kLongestRenewalPause);
  session_.run([&](async::Deadline) { return async::ready(scope_.spawn(keep_renewing(pause))); });
  return response;
}

async::Task<void> BackupHold::keep_renewing(Millis pause) {
  while (co_await async::sleep_for(scope_.loop(), pause, &scope_.stop_source()) ==
         async::WaitResult::kTimeout) {
    const auto renewed =
        co_await client::hold_backup(session_.connection(), {.action = HoldAction::kRenew, .run = run_},
                                     {session_.deadline().at, &scope_.stop_source()});
    if (renewed.ok() || scope_.stopping()) continue;
    const std::scoped_lock lock(mutex_);
    renewed_ = renewed.error();
    co_return;
  }
}

Status BackupHold::pause(Millis duration) {
  session_.run([&](async::Deadline) { return session_.connection().pause(duration, {}); });
  return check();
}

Status BackupHold::check() const {
  STROM_TRY(interrupted_());
  const std::scoped_lock lock(mutex_);
  return renewed_;
}

Status BackupHold::renew() {
  STROM_TRY(ask({.action = HoldAction::kRenew}));
  return {};
}

Result<client::HoldResponse> BackupHold::checkpoint() { return ask({.action = HoldAction::kCheckpoint}); }

Status BackupHold::upload_rows() {
  std::optional<client::BackupRound> round;
  while (!round || !round->outcome) {
    STROM_TRY(check());
    round = STROM_TRY(session_.run([&](async::Deadline until) {
      return client::back_up_for_copy(session_.connection(), round, until);
    }));
  }
  return {};
}

Status BackupHold::release(model::Timestamp copied) {
  session_.run([this](async::Deadline) { return scope_.stop(); });
  STROM_TRY(ask({.action = HoldAction::kRelease, .copied = copied}));
  is_held_ = false;
  return {};
}

}  // namespace strom::app
