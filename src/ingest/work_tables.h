// The tables that gh-ost, Percona's tools and pg_repack create while they work. Pure. Usage:
// docs/reference/ingest.md.
#pragma once

#include "ingest/source.h"

namespace strom::ingest {

// Sets SourceTable::skipped of the work tables among all selected tables. A table is none if the pipeline
// owns it, if --tables names it without a wildcard, or if the table that it would be a copy of is known not
// to exist.
void mark_work_tables(std::vector<SourceTable>& tables, const model::Pipeline& pipeline,
                      const std::vector<model::PipelineTable>& owned);

}  // namespace strom::ingest
