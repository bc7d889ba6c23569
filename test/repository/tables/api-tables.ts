import { kinds } from '@berth/api';
import { code, type PageRow, type TableSource } from './page-rows.ts';

const page = 'docs/reference/api.md';

export const apiTables: readonly TableSource[] = [
  { page, heading: 'Kinds', rows: kindRows },
  { page, heading: 'Subresources', rows: subresourceRows },
  {
    page,
    heading: 'Kinds that are stored but have no effect',
    rows: () =>
      [...Map.groupBy(kinds, ({ noEffect }) => noEffect)].flatMap(([what, alike]) =>
        what === undefined ? [] : [[alike.map(({ kind }) => code(kind)).join(', '), what]],
      ),
  },
];

/** One row for each group and version. */
function kindRows(): readonly PageRow[] {
  return [...Map.groupBy(kinds, ({ apiVersion }) => apiVersion)].map(([apiVersion, members]) => [
    code(apiVersion),
    members.map(formatKind).join(', '),
  ]);
}

function formatKind({ kind, namespaced, shortNames }: (typeof kinds)[number]): string {
  const short = shortNames.length === 0 ? '' : ` (${shortNames.map(code).join(', ')})`;
  return `${namespaced ? kind : `*${kind}*`}${short}`;
}

function subresourceRows(): readonly PageRow[] {
  // Every kind with a status has the `status` subresource, so the table omits it.
  const pairs = kinds.flatMap(({ kind, subresources }) =>
    subresources.filter(({ name }) => name !== 'status').map(({ name }) => ({ kind, name })),
  );
  const byName = Map.groupBy(pairs, ({ name }) => name);
  return [...Map.groupBy(byName, ([, owners]) => [...new Set(owners.map(({ kind }) => kind))].join(', '))].map(
    ([owners, names]) => [names.map(([name]) => code(name)).join(', '), owners],
  );
}
