import { annotationTable } from '@berth/api';
import { code, type PageRow, type TableSource } from './page-rows.ts';

type AnnotationRule = (typeof annotationTable)[string][number];

export const annotationTables: readonly TableSource[] = Object.entries(annotationTable).map(([heading, rules]) => ({
  page: 'docs/reference/annotations.md',
  heading,
  rows: ({ columns }) => rules.map((rule) => rowOf(rule, columns)),
}));

function rowOf(rule: AnnotationRule, columns: readonly string[]): PageRow {
  const { effect, isImmutable, key, kinds, onInvalid, podSecurity, schema, setBy } = rule;
  const cells: Readonly<Record<string, string>> = {
    annotation: code(key.endsWith('/') ? key + (rule.isPerVolume === true ? 'VOLUME' : 'CONTAINER') : key),
    on: kinds.join(', ') || 'any kind',
    effect,
    value: onInvalid === 'refuse' ? `${schema.description} (checked)` : schema.description,
    'set by': rule.kept === undefined ? setBy : `${setBy} (kept)`,
    'may change': isImmutable === true || setBy === 'binding' ? 'no' : 'yes',
    '`baseline` and `restricted` allow': podSecurity?.allowed ?? 'all values',
  };
  return columns.map((column) => cells[column] ?? '');
}
