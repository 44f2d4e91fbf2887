#include "tests/fuzz/http_bodies.h"

#include "http/api/table_bodies.h"
#include "text/condition.h"

namespace strom::fuzz {

// The input is a body, and after a line break a filter for the table that it creates.
void http_bodies(ByteView input) {
  const std::string_view all = as_text(input);
  const std::string_view body = all.substr(0, all.find('\n'));
  if (const auto change = http::parse_table_change(body); change.ok())
    STROM_CHECK(!change->empty() && change->bucket_count.value_or(1) > 0, "accepted '{}'", body);
  const auto table = http::parse_new_table(body);
  if (!table.ok()) return;
  const model::Schema& schema = table->descriptor.schema;
  STROM_CHECK(table->path.validate().ok() && !schema.columns().empty(), "accepted '{}'", body);
  (void)table->descriptor.to_json();
  format::RowValue nulls;
  nulls.fields.resize(schema.columns().size());
  if (const auto filter = text::parse_condition(all.substr(body.size()), schema); filter.ok())
    (void)filter->matches(nulls);
}

std::vector<Buffer> http_body_seeds() {
  return {seed({}, R"j({"database":"d","table":"t","columns":[{"name":"k","type":"INT","nullable":false},)j"
                   R"j({"name":"v","type":"DECIMAL(9, 2)","aggregate":"sum"},{"name":"s","type":"STRING"}],)j"
                   R"j("primary_key":["k","s"],"partition_keys":["s"],"bucket_count":2,"options":{"a":1}})j"
                   "\nNOT (k IN (1, 2) OR v > 1.50) AND s LIKE 'a%' AND v IS NULL"),
          seed({}, R"({"options":{"table.log.ttl":null},"rename_columns":[{"from":"a","to":"b"}],)"
                   R"("add_columns":[{"name":"c","type":"ARRAY<INT>","after":"b"}],"drop_columns":["d"],)"
                   R"("modify_columns":[{"name":"e","comment":"","first":true}]})"),
          seed({}, R"({"options":[[[[[[[{"a":{"b":[{"c":1}],"d":2},"e":[]}]]]]]]],"options":1})")};
}

}  // namespace strom::fuzz
