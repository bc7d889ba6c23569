import { type ComposeValue, mapValue, type TextValue, textValue } from '../document/compose-value.ts';
import type { Problems } from '../document/problems.ts';

/** The options after the second colon. SELinux labels and cache hints are ignored. */
const accessModes: ReadonlySet<string> = new Set(['rw', 'ro', 'z', 'Z', 'cached', 'delegated', 'consistent', 'nocopy']);
const propagations: ReadonlySet<string> = new Set(['private', 'rprivate', 'shared', 'rshared', 'slave', 'rslave']);

/** The long form of `[SOURCE:]TARGET[:MODES]`. */
export function mount(item: TextValue, problems: Problems): ComposeValue | undefined {
  const parts = item.text.split(':');
  const [source, target, modes = ''] = parts.length === 1 ? [undefined, parts[0]] : parts;
  const options = modes.split(',').filter((option) => option !== '');
  if (target === undefined || target === '' || source === '' || parts.length > 3) {
    problems.error(item.at, `expected SOURCE:TARGET or SOURCE:TARGET:ro, got ${JSON.stringify(item.text)}`);
    return undefined;
  }
  for (const option of options.filter((each) => !accessModes.has(each) && !propagations.has(each)))
    problems.warn(item.at, `ignored: ${JSON.stringify(option)} is not a mount mode`);
  const isReadOnly = options.findLast((option) => option === 'ro' || option === 'rw') === 'ro';
  const text = (value: string): ComposeValue => textValue(item.at, value);
  const isBind = source !== undefined && /^[./~]/.test(source);
  const propagation = options.find((option) => propagations.has(option));
  return mapValue(item.at, [
    ['type', text(isBind ? 'bind' : 'volume')],
    ...(source === undefined ? [] : [['source', text(source)] as const]),
    ['target', text(target)],
    ...(isReadOnly ? [['read_only', text('true')] as const] : []),
    ...(propagation === undefined ? [] : [['bind', mapValue(item.at, [['propagation', text(propagation)]])] as const]),
    ...(options.includes('nocopy') ? [['volume', mapValue(item.at, [['nocopy', text('true')]])] as const] : []),
  ]);
}
