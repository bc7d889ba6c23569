import { requestReasons } from '@berth/api/requests';
import { nginxPrefix } from '../../../packages/controllers/src/routes/annotations/annotation-row.ts';
import { controllerAnnotations } from '../../../packages/controllers/src/routes/annotations/controller-annotations.ts';
import { securityPolicyFields } from '../../../packages/controllers/src/routes/inputs/security-policy-kinds.ts';
import { code, codes, type PageRow, type TableSource } from './page-rows.ts';

function appliedRows(includes: (key: string) => boolean): readonly PageRow[] {
  const rows = controllerAnnotations.filter((row) => row.treatment === 'applied').filter(({ key }) => includes(key));
  return [...Map.groupBy(rows, ({ effect, example }) => `${code(example)}\n${effect}`)].map(([cells, group]) => [
    codes(group.map(({ key }) => key.replace(nginxPrefix, ''))),
    ...cells.split('\n'),
  ]);
}

function otherRows(treatment: string): readonly PageRow[] {
  const rows = controllerAnnotations.filter((row) => row.treatment === treatment);
  const groups = Map.groupBy(rows, (row) =>
    [row.key.replace(/[^/]*$/, ''), ...('remedy' in row ? [row.remedy] : [])].join('\n'),
  );
  const prefixRows = [...groups].map(([cells, group]) => {
    const [prefix = '', ...remedy] = cells.split('\n');
    return [prefix === '' ? 'none' : code(prefix), codes(group.map(({ key }) => key.slice(prefix.length))), ...remedy];
  });
  // Prefixes with the same names and remedy share a row. The rows for all other names come last.
  prefixRows.sort(([, a], [, b]) => Number(a === code('*')) - Number(b === code('*')));
  return [...Map.groupBy(prefixRows, (row) => row.slice(1).join('\n'))].map(([cells, group]) => [
    group.map(([prefix]) => prefix).join(' '),
    ...cells.split('\n'),
  ]);
}

const annotationTables: readonly TableSource[] = Object.entries({
  'Applied annotations of ingress-nginx': () => appliedRows((key) => key.startsWith(nginxPrefix)),
  'Applied annotations of other controllers': () => appliedRows((key) => !key.startsWith(nginxPrefix)),
  'Refused annotations': () => otherRows('refused'),
  'Ignored annotations': () => otherRows('ignored'),
  Tuning: () => otherRows('tuning'),
  'Policies of other Gateway API controllers': () =>
    Object.entries(securityPolicyFields).map(([resource, fields]) => [code(resource), codes(fields) || 'any']),
}).map(([heading, rows]) => ({ page: 'docs/reference/ingress-annotations.md', heading, rows }));

export const ingressTables: readonly TableSource[] = [
  ...annotationTables,
  {
    page: 'docs/reference/request-log.md',
    heading: 'Answers of the proxy',
    rows: () => Object.entries(requestReasons).map(([reason, meaning]) => [code(reason), meaning]),
  },
];
