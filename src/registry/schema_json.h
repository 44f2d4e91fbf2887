// What the readers of schemas share. Internal to this module. Pure; any thread.
#pragma once

#include "json/object.h"

namespace strom::registry {

using Json = json::Sorted;
using json::count_member;
using json::member;
using json::text_member;

template <class... Args>
Error invalid_schema(fmt::format_string<Args...> format, Args&&... args) {
  return make_error(ErrorCode::kCorruptRecord, format, std::forward<Args>(args)...);
}

}  // namespace strom::registry
