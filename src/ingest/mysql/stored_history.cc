#include "ingest/mysql/stored_history.h"

#include <iomanip>
#include <sstream>

namespace strom::ingest::mysql {
namespace {

constexpr std::string_view kStateFormat = "binlog-1";

Status read_gtid_fields(std::istream& fields, StoredHistory& stored) {
  std::string ingested;
  fields >> std::quoted(ingested) >> std::quoted(stored.sample.gtid.origin) >> stored.sample.gtid.number >>
      stored.sample.seconds;
  stored.ingested = STROM_TRY(GtidSet::parse(ingested));
  STROM_TRY(stored.index.read(fields));
  stored.pending.read(fields);
  return {};
}

}  // namespace

std::string StoredHistory::to_string() const {
  std::ostringstream fields;
  fields << kStateFormat << ' ' << server << ' ' << seen << ' ' << created << ' ' << std::quoted(base_name)
         << ' ' << std::quoted(ingested.to_string()) << ' ' << std::quoted(sample.gtid.origin) << ' '
         << sample.gtid.number << ' ' << sample.seconds << ' ';
  index.write(fields);
  pending.write(fields << ' ');
  return fields.str();
}

Result<StoredHistory> StoredHistory::parse(const std::string& text) {
  std::istringstream fields(text);
  StoredHistory stored;
  std::string format;
  fields >> format >> stored.server >> stored.seen >> stored.created >> std::quoted(stored.base_name);
  // Earlier releases write and read only the fields above.
  const bool valid = fields.peek() != ' ' || read_gtid_fields(fields, stored).ok();
  if (!valid || !fields || format != kStateFormat)
    return make_error(kHistoryLost, "the checkpoint is not one of a MySQL or MariaDB source");
  return stored;
}

}  // namespace strom::ingest::mysql
