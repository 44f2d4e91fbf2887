// The buttons in the dialog of a primary-key table's row.
import { DeleteRowForm, EditRowForm } from "../../actions/rows";
import type { Table } from "../../api/types";
import { tableHref } from "../../lib/router";
import { deleteObstacle, editObstacle, keyObstacle, keyOf, type Row } from "../../lib/row_edit";
import { Action, denial } from "../../ui/action";
import { Icon } from "../../ui/icon";

interface Props {
  table: Table;
  row: Row;
  onDone: () => void;
}

export function HistoryLink({ table, row, onDone }: Props) {
  if (keyObstacle(table, row)) return null;
  return (
    <a class="button" href={tableHref(table, "changelog", { key: keyOf(table, row) })} onClick={() => setTimeout(onDone)}>
      <Icon name="history" />
      Key history
    </a>
  );
}

export function RowActions(props: Props) {
  const { table, row } = props;
  const obstacle = denial(table, "write") ?? keyObstacle(table, row);
  return (
    <>
      <HistoryLink {...props} />
      <div class="row end">
        <Action label="Delete" icon="remove" look="danger" obstacle={obstacle ?? deleteObstacle(table)}>
          {(close) => <DeleteRowForm {...props} onClose={close} />}
        </Action>
        <Action label="Edit" icon="edit" look="primary" obstacle={obstacle ?? editObstacle(table)}>
          {(close) => <EditRowForm {...props} onClose={close} />}
        </Action>
      </div>
    </>
  );
}
