#include "sql/flight/warnings.h"

#include <arrow/type.h>
#include <arrow/util/key_value_metadata.h>

#include "base/contains.h"
#include "base/strings.h"
#include "json/json.h"

namespace strom::sql {

namespace {

// Clients accept 8 KiB of trailers, which may have an error too. They count some overhead for each.
constexpr size_t kMaxWarningTrailerBytes = 3000;
constexpr size_t kBytesPerTrailer = 48;

// A trailer is printable ASCII.
constexpr std::string_view kPlainInTrailers = " !\"#$&'()*+,-./:;<=>?@[]^_`{|}~";

}  // namespace

void FlightWarnings::add(const std::string& text) {
  const std::scoped_lock lock(mutex_);
  if (contains(texts_, text)) return;
  texts_.push_back(text);
  if (trailer_bytes_ > kMaxWarningTrailerBytes) return;
  const std::string value = percent_encode(text, kPlainInTrailers);
  trailer_bytes_ += value.size() + kBytesPerTrailer;
  add_trailer_(trailer_bytes_ <= kMaxWarningTrailerBytes
                   ? value
                   : "further warnings do not fit into the trailers; strom sql shows them all");
}

std::vector<std::string> FlightWarnings::all() const {
  const std::scoped_lock lock(mutex_);
  return texts_;
}

columnar::SchemaPtr with_warnings(const columnar::SchemaPtr& schema,
                                  const std::vector<std::string>& warnings) {
  if (warnings.empty()) return schema;
  const auto metadata =
      schema->metadata() ? schema->metadata()->Copy() : std::make_shared<arrow::KeyValueMetadata>();
  metadata->Append(std::string(kWarningsMetadata), json::print(json::Sorted(warnings)));
  return schema->WithMetadata(metadata);
}

}  // namespace strom::sql
