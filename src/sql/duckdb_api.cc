#include "sql/duckdb_api.h"

#include <dlfcn.h>

#include "sql/corrections/json_on_bytes.h"
#include "sql/pinned.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace {

const Result<void*>& duckdb_library() {
  static const Result<void*> library = []() -> Result<void*> {
    void* handle = dlopen("libduckdb.so", RTLD_LAZY | RTLD_LOCAL);
    if (handle != nullptr) return handle;
    return make_error(kQueryFailed, "cannot load DuckDB: {}; reinstall Strom's package", dlerror());
  }();
  return library;
}

}  // namespace

Status load_duckdb() {
  if (!duckdb_library().ok()) return duckdb_library().error();
  duckdb_v2_str version = duckdb_text("an older version");
  if (dlsym(*duckdb_library(), "duckdb_v2_library_version") != nullptr) {
    STROM_TRY(STROM_DUCKDB_CALL(library_version, &version));
  }
  // The version 2 API is not stable yet.
  if (view_of(version) == kDuckdbVersion) return {};
  return make_error(kQueryFailed, "libduckdb.so is {}, expected {}; reinstall Strom's package",
                    view_of(version), kDuckdbVersion);
}

void* duckdb_symbol(const char* name) {
  void* symbol = dlsym(*duckdb_library(), name);
  STROM_CHECK(symbol != nullptr, "libduckdb.so has no function {}", name);
  return symbol;
}

Error duckdb_error(DUCKDB_V2_ERROR code, duckdb_v2_error_info_handle info) {
  duckdb_v2_str text = duckdb_text("DuckDB failed without a message");
  if (info != nullptr) STROM_DUCKDB(error_info_get_text)(info, &text);
  Error error{kQueryInvalid, std::string(view_of(text))};
  STROM_DUCKDB(error_info_destroy)(&info);
  if (error.message.starts_with("Binder Error: Could not choose") &&
      error.message.contains(kUndecodedParameter))
    error.message.replace(0, error.message.find("\n\nLINE"), fmt::format("Binder Error: {}", kJsonOnBytes));
  if (code == DUCKDB_V2_ERROR_RESOURCE_OUT_OF_MEMORY) error.code = kQueryOutOfMemory;
  if (code == DUCKDB_V2_ERROR_RUNTIME_INTERRUPT) error.code = kQueryInterrupted;
  if (code == DUCKDB_V2_ERROR_RUNTIME_INTERNAL || code == DUCKDB_V2_ERROR_RUNTIME_FATAL)
    error.code = kQueryFailed;
  return error;
}

}  // namespace strom::sql
