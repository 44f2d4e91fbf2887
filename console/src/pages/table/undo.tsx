// A table's replacements: the overwrites, truncations and removed partitions that can be undone.

import { UndoForm } from "../../actions/tables";
import type { Replacement, Replacements } from "../../api/change_types";
import { tableUrl } from "../../api/client";
import type { Table } from "../../api/types";
import { useApi } from "../../api/use_api";
import { count, tableName, timestamp } from "../../lib/format";
import { paging } from "../../lib/router";
import { Action, lacks } from "../../ui/action";
import { Badge, Card, Empty } from "../../ui/basics";
import { Grid, type GridColumn, Pager } from "../../ui/grid";
import { Loaded } from "../../ui/loaded";
import type { TabProps } from "./tab";

function obstacleOf(table: Table, { obstacle, missing_permissions: missing }: Replacement): string | false {
  if (obstacle !== null) return `This cannot be undone, because ${obstacle}.`;
  return missing.length > 0 && lacks(missing.join(" and "), `the table ${tableName(table)}`);
}

function columnsOf(table: Table): GridColumn<Replacement>[] {
  return [
    { title: "ID", class: "number", cell: ({ id }) => id },
    {
      title: "Change",
      class: "text wide",
      cell: ({ summary, running, incomplete }) => (
        <>
          {summary} {running && <Badge tone="info">Running</Badge>} {incomplete && <Badge tone="warn">Incomplete</Badge>}
        </>
      ),
    },
    { title: "Rows", hint: "That the servers had before the change", class: "number", cell: ({ rows }) => count(rows) },
    { title: "Time", cell: ({ time }) => timestamp(time) },
    {
      title: "Can be undone until",
      cell: ({ deadline, obstacle }) => (obstacle === null ? timestamp(deadline) : <p class="text">{`No undo: ${obstacle}`}</p>),
    },
    {
      title: "",
      class: "controls",
      cell: (replacement) => (
        <Action label="Undo" icon="refresh" obstacle={obstacleOf(table, replacement)}>
          {(close) => <UndoForm table={table} replacement={replacement} onClose={close} />}
        </Action>
      ),
    },
  ];
}

/** An undo that finds lost rows keeps the partitions under a new ID. Its dialog must stay open to show the error. */
const keyOf = ({ time, removed_partitions }: Replacement) => `${time} ${removed_partitions}`;

export function UndoTab({ table, query }: TabProps) {
  const replacements = useApi<Replacements>(tableUrl(table, "replacements", paging(query)), 5000);
  return (
    <Loaded resource={replacements}>
      {(data) => (
        <Card>
          {data.total === 0 ? (
            <Empty title="Nothing to undo">
              Overwrites, truncations and dropped partitions are listed for strom.drop.keep-time, which is one day by default.
            </Empty>
          ) : (
            <Grid stacks rowKey={keyOf} label="Replacements" rows={data.replacements} columns={columnsOf(table)} />
          )}
          <Pager page={data} />
        </Card>
      )}
    </Loaded>
  );
}
