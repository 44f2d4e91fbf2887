// Reads JSON objects that have no schema.
#include "base/display_text.h"
#include "ingest/topic/decoders.h"
#include "ingest/topic/json_fields.h"

namespace strom::ingest::topic {

namespace {

class JsonDecoder final : public Decoder {
 public:
  explicit JsonDecoder(Naming naming) : naming_(std::move(naming)) {}

  Result<Record> decode(ByteView bytes, const Columns& columns) override {
    const Json document = STROM_TRY(parse_document(as_text(bytes)));
    Record record;
    if (naming_.envelope && !document.is_null()) {
      record.operation = text_member(document, "op");
      if (record.operation->empty()) return not_an_envelope();
      const Json& lsn = json::member(json::member(document, "source"), "lsn");
      if (lsn.is_number_integer()) record.lsn = lsn.get<int64_t>();
    }
    const Json& row = naming_.envelope ? json::member(document, "after") : document;
    record.present = !row.is_null();
    if (record.present && !row.is_object() && !naming_.key)
      return make_error(kBadRecord, "expected a JSON object, found {}", excerpt(text::json_source_text(row)));
    record.fields.reserve(columns.size());
    STROM_TRY(add_untyped(row.is_object() ? naming_.prefix : naming_.scalar, row, columns, 0, record));
    return record;
  }

 private:
  Naming naming_;
};

}  // namespace

std::unique_ptr<Decoder> make_json_decoder(Naming naming) {
  return std::make_unique<JsonDecoder>(std::move(naming));
}

}  // namespace strom::ingest::topic
