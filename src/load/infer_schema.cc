#include "load/infer_schema.h"

#include "load/json_reader.h"

namespace strom::load {

Status infer_json_columns(text::ByteStream& text, const ReadOptions& options, SchemaGuess& schema) {
  JsonReader reader(text);
  while (true) {
    const auto record = reader.next();
    if (!record.ok()) return in_line(reader.line(), record.error());
    if (record->empty()) return schema.check_json_width();
    const Status added = schema.add_json_record(*record, options.cells);
    if (!added.ok() && !options.skip_bad_rows) return in_line(reader.line(), added.error());
    schema.count_records(1, text.progress());
  }
}

}  // namespace strom::load
