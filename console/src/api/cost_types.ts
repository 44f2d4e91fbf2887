// The document of GET /api/v1/costs, as docs/openapi.json defines it.
import type { Incomplete } from "./types";

export interface RackPair {
  kind: "replication" | "client";
  from_rack: string;
  to_rack: string;
}

export interface ServerCosts {
  id: number;
  uptime_ms: number;
  racks: (RackPair & { bytes: number })[];
  store_requests: { operation: string; count: number }[];
  wal: Record<"puts" | "bytes" | "seal_checks" | "buffered_bytes" | "backlog_bytes", number>;
}

export interface Costs extends Incomplete {
  servers: ServerCosts[];
}
