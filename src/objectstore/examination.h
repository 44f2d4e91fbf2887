// Checks a user's bucket or directory against what Strom expects of remote storage, for `strom doctor
// --store`. Written down in docs/operations/object-stores.md.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "fs/file_system.h"

namespace strom::objectstore {

struct StoreCheck {
  enum class Outcome : uint8_t { kPassed, kWarning, kFailed };

  std::string name;  // such as "conditional-writes"
  Outcome outcome = Outcome::kPassed;
  std::string message;
  std::string remedy = {};
};

// Works in a new directory below `root`, which it then deletes. It ends early if nothing can be written
// there, and after the current check once `interrupted` is set.
async::Task<std::vector<StoreCheck>> examine_store(async::Runtime& runtime, fs::FileSystem& files,
                                                   async::EventLoop& loop, std::string root,
                                                   const std::atomic<bool>* interrupted = nullptr);

// With pages of this size (Config::page_files), a few files show whether a listing continues correctly.
inline constexpr size_t kExaminedPageFiles = 3;

}  // namespace strom::objectstore
