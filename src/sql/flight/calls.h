// What all Flight calls have in common: the login, the limit on their number, and their errors. Any thread.
#pragma once

#include <chrono>

#include <arrow/flight/server_auth.h>
#include <arrow/flight/server_middleware.h>

#include "sql/flight/logins.h"

namespace strom::sql {

// The server accepts this many calls beside those that run a statement.
inline constexpr size_t kMaxWaitingFlightCalls = 64;

arrow::Status flight_status(const Error& error);
// Empty if the call has no such header.
std::string_view flight_header(const arrow::flight::ServerCallContext& context, std::string_view name);

// Exchanges a password for a bearer token in the handshake, and admits no other call without one of the two.
std::shared_ptr<arrow::flight::ServerAuthHandler> make_login_handler(FlightLogins& logins);
// Refuses a call while `max_calls` others are in progress that began less than `lifetime` ago.
std::shared_ptr<arrow::flight::ServerMiddlewareFactory> make_call_limit(size_t max_calls,
                                                                        std::chrono::milliseconds lifetime);

}  // namespace strom::sql
