#include "sql/worker_call.h"

namespace strom::sql {

Result<std::string> single_statement(WorkerCall& call) {
  std::vector<std::string> statements = STROM_TRY(call.engine.split(call.request.sql)).statements;
  if (statements.size() != 1)
    return make_error(kQueryInvalid, "expected one SQL statement, found {}", statements.size());
  if (call.request.write && call.request.action != serve::WorkerRequest::Action::kDescribe) {
    // If the description fails, the execution reports why.
    const auto described = call.engine.describe(statements.front());
    if (!described.ok() || described->writes) call.begin_write();
  }
  return std::move(statements.front());
}

}  // namespace strom::sql
