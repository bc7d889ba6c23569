import { annotationTable } from '@berth/api';
import { code, type PageRow, type TableSource } from './page-rows.ts';

type AnnotationRule = (typeof annotationTable)[string][number];

const page = 'docs/reference/annotations.md';
export const annotationsPage: string = page;
const isState = ({ setBy }: AnnotationRule): boolean => setBy === 'controller';

export const annotationTables: readonly TableSource[] = [
  ...Object.entries(annotationTable).map(([heading, rules]) => ({
    page,
    heading,
    rows: () => rowsOf(rules.filter((rule) => !isState(rule))),
  })),
  {
    page,
    heading: 'State that Berth writes',
    rows: () => rowsOf(Object.values(annotationTable).flat().filter(isState)),
  },
];

/** Annotations of the same kinds with the same description share a row. */
function rowsOf(rules: readonly AnnotationRule[]): readonly PageRow[] {
  return [...Map.groupBy(rules, kindsOf)]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([kinds, members]) =>
      [...Map.groupBy(members, descriptionOf)].map(([text, alike]) => [alike.map(nameOf).join(', '), kinds, text]),
    );
}

function kindsOf({ kinds }: AnnotationRule): string {
  return kinds.join(', ') || 'any kind';
}

function nameOf({ isImmutable, isPerVolume, kept, key, onInvalid, setBy }: AnnotationRule): string {
  const name = code(key.endsWith('/') ? key + (isPerVolume === true ? 'VOLUME' : 'CONTAINER') : key);
  const marks = Object.entries({
    checked: onInvalid === 'refuse',
    administrator: setBy === 'administrator',
    binding: setBy === 'binding',
    immutable: isImmutable === true || setBy === 'binding',
    kept: kept !== undefined,
  }).flatMap(([mark, applies]) => (applies ? mark : []));
  return marks.length === 0 ? name : `${name} (${marks.join(', ')})`;
}

function descriptionOf({ effect, podSecurity, schema }: AnnotationRule): string {
  return [
    effect,
    ...(schema.description === 'any text' ? [] : [`Value: ${schema.description}.`]),
    ...(podSecurity === undefined ? [] : [`With Pod Security \`baseline\` or \`restricted\`: ${podSecurity.allowed}.`]),
  ].join(' ');
}

/** Fills in the provider's `ignore_annotations`. The provider ignores the annotations of Kubernetes by itself. */
export function withIgnoredAnnotations(text: string): string {
  const keys = Object.values(annotationTable)
    .flat()
    .flatMap((rule) => (isState(rule) && rule.key.includes('berth.dev/') ? rule.key : []));
  const patterns = [...Map.groupBy(new Set(keys.sort()), (key) => key.split('/')[0])].flatMap(([prefix, members]) => {
    const names = members.map((key) => key.split('/')[1]).join('|');
    return [...names.matchAll(/(.{1,75})(?:\||$)/g)].map(([, line]) => `^${prefix}/(${line})$`.replaceAll('.', '\\.'));
  });
  const lines = patterns.map((pattern) => `    ${JSON.stringify(pattern)},\n`).join('');
  return text.replace(/(?<=ignore_annotations = \[\n)(?: {4}.*\n)*/, () => lines);
}
