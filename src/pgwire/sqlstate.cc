#include "pgwire/sqlstate.h"

namespace strom::pgwire {

std::string_view sqlstate_of(const Error& error) {
  switch (error.code) {
    case kInvalidText:
      return "22P02";
    case kInvalidBinary:
      return "22P03";
    case kOutOfRange:
      return "22003";
    case kInvalidDatetime:
      return "22007";
    case kDatetimeOverflow:
      return "22008";
    case kInvalidEncoding:
      return "22021";
    case kInvalidSetting:
      return "22023";
    case kNotSupported:
      return "0A000";
    case ErrorCode::kCorruptMessage:
      return "08P01";
    case ErrorCode::kAuthorization:
      return "42501";
    case ErrorCode::kAuthenticate:
    case ErrorCode::kRetriableAuthenticate:
      return "28000";
    case ErrorCode::kTableNotExist:
      return "42P01";
    case ErrorCode::kDatabaseNotExist:
      return "3F000";
    case ErrorCode::kInvalidConfig:
      return "42000";
    case ErrorCode::kRecordTooLarge:
      return "53200";
    case ErrorCode::kRequestTimeOut:
      return "57014";
    default:
      return "58000";
  }
}

}  // namespace strom::pgwire
