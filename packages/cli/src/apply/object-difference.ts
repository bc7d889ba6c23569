import { type IsLiteral, maskedPair } from '@berth/api';
import type { ComparedObject } from '@berth/api/backup';
import { formatYaml } from '@berth/api/basics';
import { createTwoFilesPatch } from 'diff';
import type { Terminal } from '../terminal/terminal.ts';

const lastAppliedAnnotation = 'kubectl.kubernetes.io/last-applied-configuration';
/** The number of context lines around each difference. */
const contextLines = 3;

/** A unified diff of two objects as YAML, without managedFields. Empty if they are equal. */
export function objectDiff(
  title: string,
  before: { readonly label: string; readonly object: ComparedObject | undefined },
  after: { readonly label: string; readonly object: ComparedObject | undefined },
  isLiteral?: IsLiteral,
): readonly string[] {
  const [first, second] = maskedPair(before.object, after.object, isLiteral);
  const [old, now] = [yamlOf(withoutSecrets(first, second, 'before')), yamlOf(withoutSecrets(second, first, 'after'))];
  if (old === now) return [];
  const patch = createTwoFilesPatch(title, title, old, now, before.label, after.label, { context: contextLines });
  return patch.trimEnd().split('\n').slice(1);
}

export function printDiff(terminal: Terminal, lines: readonly string[]): void {
  for (const line of lines) terminal.line(coloured(terminal, line));
}

function coloured(terminal: Terminal, line: string): string {
  if (line.startsWith('---') || line.startsWith('+++')) return terminal.style('bold', line);
  if (line.startsWith('@@')) return terminal.style('cyan', line);
  if (line.startsWith('-')) return terminal.style('red', line);
  return line.startsWith('+') ? terminal.style('green', line) : line;
}

function yamlOf(object: ComparedObject | undefined): string {
  if (object === undefined) return '';
  const { annotations = {}, managedFields: _fields, resourceVersion: _version, ...metadata } = object.metadata;
  // This annotation only repeats the whole object.
  const { [lastAppliedAnnotation]: _applied, ...others } = annotations as Readonly<Record<string, unknown>>;
  const shownMetadata = Object.keys(others).length === 0 ? metadata : { ...metadata, annotations: others };
  return formatYaml({ ...object, metadata: shownMetadata });
}

/** Masks Secret values and shows only which keys differ, as kubectl does. */
function withoutSecrets(
  object: ComparedObject | undefined,
  other: ComparedObject | undefined,
  side: 'before' | 'after',
): ComparedObject | undefined {
  if (object?.['kind'] !== 'Secret') return object;
  const [data, otherData] = [object, other].map((each) => (each?.['data'] ?? {}) as Readonly<Record<string, unknown>>);
  const masked = Object.entries(data ?? {}).map(([key, value]) => {
    const differs = otherData !== undefined && key in otherData && otherData[key] !== value;
    return [key, differs ? `*** (${side})` : '***'];
  });
  return { ...object, data: Object.fromEntries(masked) };
}
