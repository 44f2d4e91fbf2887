// DuckDB's C API, version 2, for the duckdb_*.cc files. The library is loaded at the first query, so that the
// other commands of strom-lake do not pay for it. Any thread.
//     STROM_TRY(STROM_DUCKDB_CALL(schema_get_count, schema.get(), &count));
#pragma once

#include <string_view>
#include <utility>

#define DUCKDB_V2_API_ALLOW_UNSTABLE 1
#include <duckdb_v2.h>

#include "base/result.h"

// The function duckdb_v2_NAME. Only after load_duckdb() has succeeded.
#define STROM_DUCKDB(name)                                                                              \
  ([] {                                                                                                 \
    static const auto function =                                                                        \
        reinterpret_cast<decltype(&duckdb_v2_##name)>(::strom::sql::duckdb_symbol("duckdb_v2_" #name)); \
    return function;                                                                                    \
  }())

// Calls a function whose last parameter receives the error, and returns a Status.
#define STROM_DUCKDB_CALL(name, ...) ::strom::sql::duckdb_call(STROM_DUCKDB(name), __VA_ARGS__)

// An empty owner of a duckdb_v2_KIND_handle.
#define STROM_DUCKDB_OWNER(kind) \
  ::strom::sql::DuckdbOwner<duckdb_v2_##kind##_handle>(STROM_DUCKDB(kind##_destroy))

namespace strom::sql {

Status load_duckdb();
void* duckdb_symbol(const char* name);
// Destroys `info`. The codes are those of query_errors.h.
Error duckdb_error(DUCKDB_V2_ERROR code, duckdb_v2_error_info_handle info);
// DuckDB says these only in its messages.
inline bool is_ambiguous_name(const Error& error) { return error.message.contains("mbiguous"); }
inline bool is_catalog_error_about(const Error& error, std::string_view name) {
  return error.message.starts_with("Catalog Error") && error.message.contains(name);
}
inline bool is_unknown_table(const Error& error, std::string_view name) {
  return is_catalog_error_about(error, name) && error.message.starts_with("Catalog Error: Table with name");
}

template <class... Parameters, class... Arguments>
Status duckdb_call(DUCKDB_V2_ERROR (*function)(Parameters...), Arguments... arguments) {
  duckdb_v2_error_info_handle info = nullptr;
  const DUCKDB_V2_ERROR code = function(arguments..., &info);
  return code == DUCKDB_V2_ERROR_NONE ? Status() : Status(duckdb_error(code, info));
}

template <class Handle>
class DuckdbOwner {
 public:
  explicit DuckdbOwner(DUCKDB_V2_ERROR (*destroy)(Handle*)) : destroy_(destroy) {}
  DuckdbOwner(DuckdbOwner&& other) noexcept
      : destroy_(other.destroy_), handle_(std::exchange(other.handle_, nullptr)) {}
  ~DuckdbOwner() { destroy_(&handle_); }

  Handle get() const { return handle_; }
  // For an output parameter; destroys the current object.
  Handle* out() {
    destroy_(&handle_);
    return &handle_;
  }

 private:
  DUCKDB_V2_ERROR (*destroy_)(Handle*);
  Handle handle_ = nullptr;
};

inline duckdb_v2_str duckdb_text(std::string_view text) { return {text.data(), text.size()}; }
inline std::string_view view_of(const duckdb_v2_str& text) { return {text.ptr, text.len}; }

}  // namespace strom::sql
