import type { Cluster, Table } from "../../api/types";

/** What every tab of the table page receives. */
export interface TabProps {
  table: Table;
  query: URLSearchParams;
  cluster?: Cluster;
}
