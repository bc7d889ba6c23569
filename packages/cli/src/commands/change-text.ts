import { beginsRemoval, type FieldDifference, type ToldChange } from '@berth/api';

/** A line of a table is not made longer by another field beyond this. */
const lineLength = 110;

/** `alice (kubectl-edit)`, `replicaset controller`, `node node-1`. */
export function writerText({ client, kind, name = '' }: ToldChange['by']): string {
  if (kind === 'user') return client === undefined ? name : `${name} (${client})`;
  if (kind === 'controller') return `${name} controller`;
  return kind === '' ? '<unknown>' : [kind, name].join(' ').trim();
}

/** `spec.replicas 3 → 5, +metadata.labels.tier=web`; with `whole` every field that the server told. */
export function changeText(
  { fields, moreFields, type, valuesDropped }: Pick<ToldChange, 'fields' | 'moreFields' | 'type' | 'valuesDropped'>,
  { whole }: { readonly whole: boolean },
): string {
  if (type !== 'changed') return type;
  if (valuesDropped === true) return 'changed (the values are no longer kept)';
  if (beginsRemoval({ fields, type })) return 'is to be deleted';
  const shown: string[] = [];
  let length = 0;
  for (const field of fields) {
    const text = fieldText(field);
    length += text.length + 2;
    if (shown.length > 0 && length > lineLength && !whole) break;
    shown.push(text);
  }
  const more = fields.length - shown.length + moreFields;
  if (shown.length === 0) return 'bookkeeping only';
  return `${shown.join(', ')}${more === 0 ? '' : ` and ${more} more`}`;
}

function fieldText({ after, before, field }: FieldDifference): string {
  if (before === undefined) return `+${field}=${after ?? ''}`;
  return after === undefined ? `-${field}` : `${field} ${before} → ${after}`;
}

/** `deployment/web`; with its namespace where that is not the one at work. */
export function objectText({ kind, name, namespace }: ToldChange['object'], usual?: string): string {
  if (name === undefined) return `a ${kind.toLowerCase()} that you may not see`;
  const place = namespace === undefined || namespace === usual ? '' : ` in ${namespace}`;
  return `${kind.toLowerCase()}/${name}${place}`;
}
