// FlightWarnings: the warnings of one Flight call. The protocol has no place for them, so they go into the
// call's trailers and into the metadata of the result's schema. Any thread.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "columnar/batch.h"

namespace strom::sql {

inline constexpr std::string_view kWarningTrailer = "strom-warning";
inline constexpr std::string_view kWarningsMetadata = "strom.warnings";

class FlightWarnings {
 public:
  // `add_trailer` gets each warning as ASCII, percent-encoded, as far as they fit into a client's limit for
  // headers.
  explicit FlightWarnings(std::function<void(const std::string&)> add_trailer)
      : add_trailer_(std::move(add_trailer)) {}

  // Ignores a repetition.
  void add(const std::string& text);
  std::vector<std::string> all() const;

 private:
  const std::function<void(const std::string&)> add_trailer_;
  mutable std::mutex mutex_;
  std::vector<std::string> texts_;
  size_t trailer_bytes_ = 0;
};

// Returns the schema with the warnings as a JSON array in its metadata, or unchanged if there are none.
columnar::SchemaPtr with_warnings(const columnar::SchemaPtr& schema,
                                  const std::vector<std::string>& warnings);

}  // namespace strom::sql
