#include "rpc/remote_error.h"

#include "model/lake_recovery_phrases.h"

namespace strom::rpc {

Error remote_error(ErrorCode code, std::string message) {
  struct Phrase {
    std::optional<ErrorCode> code;
    std::string_view text;
    Cause cause;
  };
  static constexpr Phrase kPhrases[] = {
      {ErrorCode::kInvalidCoordinator, "the control request is for incarnation", Cause::kWrongProcess},
      {ErrorCode::kAuthenticate, "this listener requires TLS", Cause::kTls},
      {{}, "authentication failed: too many failed logins", Cause::kThrottled},
      {ErrorCode::kInvalidTable, "table.datalake.enabled", Cause::kUnsupported},
      {ErrorCode::kNetwork, "the metadata store ", Cause::kMetastore},
      {ErrorCode::kNetwork, "ZooKeeper ", Cause::kMetastore},
      {ErrorCode::kNetwork, "etcd ", Cause::kMetastore},
      {{}, model::kLakeRecoveryFailed, Cause::kRepairFailed},
      {{}, model::kLakeRecoveryRuns, Cause::kRepairing}};
  for (const Phrase& phrase : kPhrases) {
    if (phrase.code.value_or(code) == code && message.contains(phrase.text))
      return {code, std::move(message), phrase.cause};
  }
  return {code, std::move(message)};
}

}  // namespace strom::rpc
