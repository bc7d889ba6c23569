import { kinds, type Message } from '@berth/api';
import { expect, test } from 'vitest';
import { tablesOf } from './markdown.ts';
import { readSource } from './source-tree.ts';

const page = readSource('docs/reference/api.md');
const tables = tablesOf(readSource('docs/reference/kubernetes-differences.md'));

function rowsUnder(heading: string): readonly (readonly string[])[] {
  const table = tables.find((each) => each.heading === heading);
  if (table === undefined) throw new Error(`docs/reference/kubernetes-differences.md has no table under "${heading}"`);
  return table.rows;
}

const words = (cell: string): readonly string[] => [...cell.matchAll(/`([^`]+)`/g)].map(([, code]) => code ?? '');

test('the page names the verbs that a kind lacks', () => {
  const everyVerb = new Set(kinds.flatMap(({ verbs }) => verbs));
  const lacking = kinds.flatMap(({ kind, verbs }) =>
    [...everyVerb].filter((verb) => !verbs.includes(verb)).map((verb) => `a \`${kind}\` has no \`${verb}\``),
  );
  expect(lacking).toHaveLength(1);
  for (const sentence of lacking) expect(page).toContain(sentence);
});

test('the page of differences lists every unsupported field', () => {
  const listed = rowsUnder('Unsupported fields').flatMap(([fields = '']) => words(fields));
  expect([...listed].sort()).toEqual([...unsupportedFields()].sort());
});

/** Returns every field of a stored kind that the schema marks as unsupported, as `Message.field`. */
function unsupportedFields(): ReadonlySet<string> {
  const found = new Set<string>();
  const seen = new Set<Message<object>>();
  const visit = (message: Message<object>): void => {
    if (seen.has(message)) return;
    seen.add(message);
    for (const field of message.fieldList) {
      if (field.unsupported !== undefined) found.add(`${message.name.split('.').at(-1)}.${field.name}`);
      else for (const inner of messagesIn(field.type)) visit(inner);
    }
  };
  for (const { message } of kinds) visit(message as unknown as Message<object>);
  return found;
}

type FieldType = Message<object>['fieldList'][number]['type'];

function messagesIn(type: FieldType): readonly Message<object>[] {
  switch (type.kind) {
    case 'message':
      return [type.message];
    case 'list':
    case 'map':
      return messagesIn(type.of);
    default:
      return [];
  }
}
