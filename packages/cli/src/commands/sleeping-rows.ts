import type { HorizontalPodAutoscaler } from '@berth/api';
import { noneIfForbidden, wakingAutoscaler } from '@berth/api/basics';
import type { ResourceInfo } from '@berth/client';
import type { ApiClient } from '../client/api-client.ts';
import type { ObjectTable } from './object-table.ts';

/** Shows `Sleeping` in place of `0/0` for the workloads that a request wakes. The server's table does not know them. */
export async function withSleepingRows(
  client: ApiClient,
  { group, kind }: ResourceInfo,
  namespace: string | undefined,
  table: ObjectTable,
): Promise<ObjectTable> {
  const column = table.columnDefinitions?.findIndex(({ name }) => name === 'Ready') ?? -1;
  if (group !== 'apps' || !table.rows.some(({ cells }) => cells[column] === '0/0')) return table;
  const path = `/apis/autoscaling/v2${namespace === undefined ? '' : `/namespaces/${namespace}`}/horizontalpodautoscalers`;
  const autoscalers = await client
    .json<{ readonly items: readonly HorizontalPodAutoscaler[] }>({ path })
    .then(({ items }) => items, noneIfForbidden);
  const rows = table.rows.map((row) =>
    row.cells[column] === '0/0' && wakingAutoscaler(kind, row.object, autoscalers) !== undefined
      ? { ...row, cells: row.cells.with(column, 'Sleeping') }
      : row,
  );
  return { ...table, rows };
}
