// PendingDoubts: what earlier events mean for later ones, and so must survive a restart between them. Pure.
// Format: docs/formats/pipelines.md.
#pragma once

#include <iosfwd>
#include <map>

#include "ingest/source.h"

namespace strom::ingest::mysql {

inline constexpr size_t kMaxPreparedTransactions = 10'000;
inline constexpr size_t kMaxPreparedBytes = 32 << 10;

class PendingDoubts {
 public:
  // Each table maps to whether a cascade may have changed it. An empty name stands for all tables.
  using Tables = std::map<SourceName, bool>;

  // Each position is the one before the event.
  void prepare(const std::string& xid, LogPosition position, Tables tables);
  // Returns the tables of an XA transaction that ends here, or all if it is unknown.
  Tables finish(const std::string& xid, LogPosition position);
  // Forgets the transactions for which no replay from these ascending positions sees only the end.
  void keep(std::span<const LogPosition> positions);

  // Records that a logged statement was judged by the catalog as it was at `position`.
  void rely_on_catalog(LogPosition position) { catalog_at_ = std::max(catalog_at_, position); }
  bool relies_on_catalog() const { return catalog_at_ != 0; }
  // Whether DDL at this position may have removed a trigger or view that such a statement had used.
  bool precedes_catalog(LogPosition position) const { return position < catalog_at_; }

  // This omits the transactions beyond kMaxPreparedBytes.
  void write(std::ostream& out) const;
  // A failure sets the stream's failbit.
  void read(std::istream& in);

 private:
  struct Prepared {
    LogPosition prepared_at = 0;
    LogPosition ended_at = 0;  // 0 until the stream has shown the end
    Tables tables = {};
  };

  std::map<std::string, Prepared> prepared_;  // The latest use of an XID replaces earlier ones.
  LogPosition catalog_at_ = 0;
};

}  // namespace strom::ingest::mysql
