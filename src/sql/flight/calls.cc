#include "sql/flight/calls.h"

#include <arrow/flight/server.h>

#include "base/display_text.h"
#include "sql/flight/call_slots.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace flight = arrow::flight;

namespace {

// gRPC sends an error in headers, which clients limit to 8 KiB, and Arrow repeats its message there.
constexpr size_t kMaxFlightErrorBytes = 1000;
constexpr size_t kMaxStalledFlightCalls = 1000;

class LoginHandler final : public flight::ServerAuthHandler {
 public:
  explicit LoginHandler(FlightLogins& logins) : logins_(logins) {}

  arrow::Status Authenticate(const flight::ServerCallContext& context, flight::ServerAuthSender*,
                             flight::ServerAuthReader*) override {
    const auto user = logins_.identify(flight_header(context, "authorization"));
    const Result<std::string> token = user.ok() ? logins_.issue_token(*user) : user.error();
    if (!token.ok()) return flight_status(token.error());
    context.AddHeader("authorization", "Bearer " + *token);
    return arrow::Status::OK();
  }

  using flight::ServerAuthHandler::IsValid;
  arrow::Status IsValid(const flight::ServerCallContext& context, const std::string&, std::string*) override {
    const auto user = logins_.identify(flight_header(context, "authorization"));
    return user.ok() ? arrow::Status::OK() : flight_status(user.error());
  }

 private:
  FlightLogins& logins_;
};

class CountedCall final : public flight::ServerMiddleware {
 public:
  explicit CountedCall(CallSlots::Slot slot) : slot_(std::move(slot)) {}

  std::string name() const override { return "call limit"; }
  void SendingHeaders(flight::AddCallHeaders*) override {}
  void CallCompleted(const arrow::Status&) override {}

 private:
  CallSlots::Slot slot_;
};

class CallLimit final : public flight::ServerMiddlewareFactory {
 public:
  CallLimit(size_t max_calls, std::chrono::milliseconds lifetime)
      : max_calls_(max_calls),
        slots_(CallSlots::Limits{
            .active = max_calls, .total = max_calls + kMaxStalledFlightCalls, .lifetime = lifetime}) {}

  arrow::Status StartCall(const flight::CallInfo& info, const flight::ServerCallContext&,
                          std::shared_ptr<flight::ServerMiddleware>* middleware) override {
    // Handshakes come before the login, so counting them would let anyone lock users out.
    if (info.method == flight::FlightMethod::Handshake) return arrow::Status::OK();
    CallSlots::Slot slot = slots_.take(std::chrono::steady_clock::now());
    if (slot == nullptr) {
      return flight::MakeFlightError(
          flight::FlightStatusCode::Unavailable,
          fmt::format("the limit of {} calls in progress is reached; retry later", max_calls_));
    }
    *middleware = std::make_shared<CountedCall>(std::move(slot));
    return arrow::Status::OK();
  }

 private:
  const size_t max_calls_;
  CallSlots slots_;
};

}  // namespace

arrow::Status flight_status(const Error& error) {
  const std::string message = excerpt(error.message, kMaxFlightErrorBytes, "\n");
  switch (error.code) {
    case ErrorCode::kUnsupportedVersion:
      return arrow::Status::NotImplemented(message);
    case ErrorCode::kTableNotExist:
      return arrow::Status::KeyError(message);
    case ErrorCode::kTableAlreadyExist:
      return arrow::Status::AlreadyExists(message);
    case kQueryInterrupted:
    case serve::kQueryBusy:
      return flight::MakeFlightError(flight::FlightStatusCode::TimedOut, message);
    case kQueryLoginFailed:
      return flight::MakeFlightError(flight::FlightStatusCode::Unauthenticated, message);
    case kQueryDenied:
      return flight::MakeFlightError(flight::FlightStatusCode::Unauthorized, message);
    case kQueryFailed:
    case serve::kQueryWorkerDied:
      return flight::MakeFlightError(flight::FlightStatusCode::Internal, message);
    default:
      return arrow::Status::Invalid(message);
  }
}

std::string_view flight_header(const flight::ServerCallContext& context, std::string_view name) {
  const auto found = context.incoming_headers().find(name);
  return found == context.incoming_headers().end() ? "" : found->second;
}

std::shared_ptr<flight::ServerAuthHandler> make_login_handler(FlightLogins& logins) {
  return std::make_shared<LoginHandler>(logins);
}

std::shared_ptr<flight::ServerMiddlewareFactory> make_call_limit(size_t max_calls,
                                                                 std::chrono::milliseconds lifetime) {
  return std::make_shared<CallLimit>(max_calls, lifetime);
}

}  // namespace strom::sql
