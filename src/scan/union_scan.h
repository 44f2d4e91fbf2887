// UnionScan: the rows of a table as Arrow batches, from its lake snapshot and the log after it, or from the
// servers alone if it has no lake. A row acknowledged before open() is returned once. Calls block; any thread
// except the connection's loop. Upstream counterpart: flink/lake/LakeSplitGenerator.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>

#include "columnar/batch.h"
#include "scan/scan_request.h"
#include "scan/source.h"

namespace strom::scan {

class ScanParts;
struct ScanPlan;

class UnionScan {
 public:
  // The position of one reading thread. It must not outlive the scan.
  class Cursor {
    friend class UnionScan;
    std::shared_ptr<ScanPlan> plan_;
    columnar::BatchStream stream_;
  };

  // `source` and `cancelled`, if given, outlive the scan. Once `cancelled` is set, reads fail with
  // kRequestTimeOut.
  static Result<std::unique_ptr<UnionScan>> open(const Source& source, ScanRequest request,
                                                 const std::atomic<bool>* cancelled = nullptr);
  ~UnionScan();

  const columnar::SchemaPtr& schema() const;
  // How many cursors can read in parallel; at least 1.
  size_t parallelism() const;
  // The share of the plan's parts that have been read, from 0 to 1. It does not wait for other calls.
  double progress() const { return progress_; }

  // Whether the scan itself reports rows without system columns, because its lake table lacks them.
  bool reports_missing_values() const { return lake_lacks_columns_; }

  // A batch with rows, or null when nothing is left for this cursor. Together, the cursors return every row.
  // If the snapshot expires before the first row was returned, the scan is planned again.
  Result<columnar::Batch> next(Cursor& cursor);

  // Reads on up to `threads` threads and passes the batches to `consume`, one call at a time. If that returns
  // false, the scan ends for good.
  Status read(size_t threads, const std::function<Result<bool>(const columnar::Batch&)>& consume);

  // After all rows were read: continues with the records appended since. False if there are none yet.
  Result<bool> resume();

 private:
  explicit UnionScan(std::unique_ptr<ScanParts> parts);
  Status plan();
  Result<columnar::Batch> pull(Cursor& cursor);
  Status recover(const Error& error);
  Status report_missing_once();

  std::unique_ptr<ScanParts> parts_;
  mutable std::mutex mutex_;
  std::shared_ptr<ScanPlan> plan_;
  size_t next_part_ = 0;
  size_t finished_parts_ = 0;
  std::atomic<double> progress_ = 0;
  std::atomic<bool> lake_lacks_columns_ = false;
  bool reported_missing_ = false;
  int attempts_ = 0;
  bool returned_rows_ = false;
};

}  // namespace strom::scan
