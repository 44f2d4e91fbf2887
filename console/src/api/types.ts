// The documents of the HTTP API, as docs/openapi.json specifies them. 64-bit integers and cell values are strings.
import type { TopicRecord } from "./record_types";

export type Int64 = string;
export type Cell = string | null;
export type BucketState = "ok" | "under_replicated" | "leaderless";
export type TableKind = "log" | "primary_key";

export interface Page {
  total: number;
  offset: number;
  limit: number;
}

export interface Incomplete {
  missing: string[];
}

export interface TablePath {
  database: string;
  table: string;
}

export interface Session {
  /** Null if the server needs no login. */
  user: string | null;
  describe_cluster: boolean;
  sql: Cluster["sql"];
  /** The option strom.http.writes. `can` reflects only the ACLs. */
  writes: boolean;
  authorizer: boolean;
  can: Record<"create_database" | "rebalance" | "administer" | "list_users" | "list_clients", boolean>;
}

export interface Placement {
  partition: string | null;
  bucket: number;
  state: BucketState;
  leader: number | null;
  replicas: number[];
  isr: number[];
}

export interface Disk {
  path: string;
  total_bytes: number;
  used_bytes: number;
  state: "ok" | "full" | "offline";
}

export interface Server {
  id: number;
  state: "up" | "unreachable" | "down";
  address: string | null;
  rack: string | null;
  tag: string | null;
  version: string | null;
  started: number | null;
  leaders: number | null;
  replicas: number | null;
  disks: Disk[];
}

export interface Health {
  status: "green" | "yellow" | "red" | "unknown";
  reasons: string[];
  buckets: number | null;
  leaderless_buckets: number | null;
  under_replicated_buckets: number | null;
  replicas: number | null;
  in_sync_replicas: number | null;
  affected_buckets: (TablePath & Placement)[];
}

export interface MetadataMember {
  name: string;
  address: string;
  role: "leader" | "follower" | "learner";
  error: string | null;
  version: string | null;
  outdated: boolean;
  size_bytes: number | null;
  quota_bytes: number | null;
}

export interface MetadataStore {
  kind: "embedded" | "etcd" | "zookeeper";
  connected: boolean;
  alarms: string[];
  members: MetadataMember[];
}

export interface Cluster extends Incomplete {
  standalone: boolean;
  version: string;
  answered_by: string;
  time: number;
  sql: { enabled: boolean; write: boolean; max_rows: number; timeout_ms: number };
  health: Health;
  tables: number | null;
  partitions: number | null;
  coordinator: { address: string } | null;
  metadata_store: MetadataStore | null;
  backup: { recovery_point: number | null; error: string | null } | null;
  servers: Server[];
}

export interface RequestTraffic {
  request: "write" | "fetch" | "lookup";
  count: number;
  errors: number | null;
  /** The last count has no bound. */
  latency: { bounds_ms: number[]; counts: number[] };
}

export interface ServerTraffic {
  id: number;
  time: number;
  bytes_in: number;
  bytes_out: number;
  rows_in: number;
  rows_out: number;
  requests: RequestTraffic[];
}

export interface Traffic extends Incomplete {
  time: number;
  servers: ServerTraffic[];
}

export interface Databases {
  databases: string[];
  can_create_table: string[];
}

export interface TableSummary extends TablePath {
  kind: TableKind | null;
  /** The name of the Kafka topic that the table is. */
  topic: string | null;
  comment: string | null;
  partitioned: boolean | null;
  bucket_count: number | null;
  replication_factor: number | null;
  lake_format: string | null;
  created: number | null;
  state: BucketState | null;
  rows: Int64 | null;
  size_bytes: number | null;
}

export interface Tables extends Page, Incomplete {
  tables: TableSummary[];
}

export interface Column {
  name: string;
  type: string;
  nullable: boolean;
  comment: string | null;
  aggregate: string | null;
  auto_increment: boolean;
}

export interface Table extends TablePath {
  id: Int64;
  kind: TableKind;
  topic: string | null;
  comment: string | null;
  schema_id: number;
  columns: Column[];
  primary_key: string[];
  prefix_key: string[];
  partition_keys: string[];
  bucket_keys: string[];
  bucket_count: number;
  rescaled: boolean;
  replication_factor: number | null;
  lake_format: string | null;
  options: Record<string, string>;
  custom_properties: Record<string, string>;
  created: number;
  modified: number;
  can: Record<"read" | "write" | "alter" | "drop" | "create_partition" | "drop_partition" | "sync", boolean>;
}

export interface Schemas extends Page {
  schemas: { id: number; columns: Column[]; primary_key: string[] }[];
}

export interface Partitions extends Page, Incomplete {
  partitions: {
    id: Int64;
    name: string;
    values: string[];
    bucket_count: number;
    rows: Int64 | null;
    size_bytes: number | null;
  }[];
}

export interface Bucket extends Placement {
  standby_replicas: number[];
  start_offset: Int64 | null;
  high_watermark: Int64 | null;
  end_offset: Int64 | null;
  rows: Int64 | null;
  size_bytes: number | null;
  remote_bytes: number | null;
  skew: number | null;
}

export interface Buckets extends Page, Incomplete {
  summary: {
    buckets: number;
    leaderless: number;
    under_replicated: number;
    unknown: number;
    size_bytes: number;
    max_size_bytes: number;
    rows: Int64 | null;
    skew: number | null;
  };
  buckets: Bucket[];
}

export interface Lake {
  format: string;
  location: string | null;
  state: "scheduled" | "pending" | "tiering" | "failed" | "unknown";
  freshness_ms: number;
  snapshot_id: Int64 | null;
  commit_time: number | null;
  bytes: number | null;
  rows: Int64 | null;
  records: Int64 | null;
  lag_records: Int64 | null;
  lag_ms: number | null;
  worker: string | null;
  failures: number;
  last_error: string | null;
  last_error_time: number | null;
}

export interface Engines {
  snippets: { engine: string; language: "sql" | "python"; code: string }[];
  notes: string[];
}

export interface Storage extends Incomplete {
  records: Int64;
  expired_records: Int64;
  local: { log_bytes: number; kv_bytes: number; records: Int64 };
  remote: {
    enabled: boolean | null;
    location: string | null;
    log_bytes: number;
    records: Int64;
    backlog_bytes: number;
    last_error: string | null;
  };
  lake: Lake | null;
}

export interface ResultColumn {
  name: string;
  type: string;
}

export interface LogRecord {
  partition: string | null;
  bucket: number;
  offset: Int64;
  time: number;
  change: "append" | "insert" | "update_before" | "update_after" | "delete";
  values: Cell[];
  /** Only in a topic. */
  record?: TopicRecord;
}

export interface Rows extends Incomplete {
  columns: ResultColumn[];
  rows: LogRecord[];
  /** The positions after and before the page, and the unfiltered records beyond each. */
  cursor: string;
  remaining: Int64;
  before: string;
  earlier: Int64;
  scanned: Int64;
  at_end: boolean;
  hides_records?: boolean;
}

export interface Result {
  columns: ResultColumn[];
  rows: Cell[][];
  truncated: boolean;
}

export interface Values extends Result, Incomplete {
  /** Only a lookup that has found the row of a whole key has it. */
  etag?: string;
}

export interface SqlResult extends Result {
  /** The acknowledged rows of a write, and null for a query. */
  changed_rows: Int64 | null;
  warnings: string[];
  elapsed_ms: number;
}

export type RebalanceStatus = "not_started" | "running" | "failed" | "completed" | "cancelled" | "timed_out";

export interface Move {
  table_id: Int64;
  database: string | null;
  table: string | null;
  partition: string | null;
  bucket: number;
  status: RebalanceStatus;
  old_leader: number | null;
  new_leader: number | null;
  old_replicas: number[];
  new_replicas: number[];
}

export interface Rebalance extends Page {
  id: string | null;
  status: RebalanceStatus | null;
  finished: number;
  failed: number;
  moves: Move[];
}

export type GroupState = "Empty" | "PreparingRebalance" | "CompletingRebalance" | "Assigning" | "Reconciling" | "Stable";

export interface GroupSummary {
  id: string;
  state: GroupState;
  type: string;
  group_protocol: "classic" | "consumer";
  open_transactions: number;
  coordinator: number;
  member_count: number;
  last_commit: number | null;
  lag: Int64 | null;
  tables: (TablePath & { topic: string; lag: Int64 | null; out_of_range: number | null })[];
}

export interface Groups extends Page {
  groups: GroupSummary[];
  missing: string[];
}

export interface GroupMember {
  id: string;
  instance_id: string | null;
  client_id: string;
  host: string;
  assignment: { topic: string; partitions: number[] }[];
}

export interface GroupOffset extends TablePath {
  partition: string | null;
  bucket: number;
  offset: Int64;
  log_start: Int64 | null;
  log_end: Int64 | null;
  lag: Int64 | null;
  committed: number;
  member: string | null;
}

export interface Group extends Page {
  group: GroupSummary | null;
  can: Record<"reset" | "delete", boolean>;
  protocol: string;
  generation: number;
  members: GroupMember[];
  offsets: GroupOffset[];
  missing: string[];
}

export interface Option {
  key: string;
  value: string | null;
  default: string | null;
  source: "default" | "server" | "dynamic";
  secret: boolean;
  description: string | null;
}

export interface TableOption extends Omit<Option, "source" | "secret"> {
  source: "table" | "default" | "custom";
  alterable: boolean;
}

export interface Users extends Page {
  users: { name: string; source: string; super_user: boolean; created: number | null; modified: number | null }[];
}

export interface Acls extends Page {
  enabled: boolean;
  acls: { principal: string; operation: string; resource_type: string; resource_name: string; host: string }[];
}

export interface Clients extends Page, Incomplete {
  clients: {
    server: number;
    protocol: string;
    listener: string;
    address: string;
    principal: string | null;
    software: string | null;
    since: number;
  }[];
}

export interface Statement {
  id: string;
  user: string | null;
  state: string;
  age_ms: number;
  interface: "postgres" | "http";
  server: string;
  client: string | null;
  sql: string | null;
  application: string | null;
}

export interface Statements extends Page, Incomplete {
  statements: Statement[];
}

export interface Finding {
  level: "error" | "warning" | "note";
  check: string;
  message: string;
  remedy: string | null;
}

export interface Doctor {
  findings: Finding[];
}

export interface Config {
  answered_by: string;
  options: Option[];
}
