import { type ChangeRecord, type FieldDifference, requestsDeletion } from '@berth/api';

/** No further fields are added to a table row once it exceeds this length. */
const lineLength = 110;

/** `alice (kubectl-edit)`, `replicaset controller`, `node node-1`. */
export function writerText({ client, kind, name = '' }: ChangeRecord['by']): string {
  if (kind === 'user') return client === undefined ? name : `${name} (${client})`;
  if (kind === 'controller') return `${name} controller`;
  return kind === '' ? '<unknown>' : [kind, name].join(' ').trim();
}

/** `spec.replicas 3 → 5, +metadata.labels.tier=web`. With `whole`, lists every field that the server returned. */
export function changeText(
  { fields, moreFields, type, valuesDropped }: Pick<ChangeRecord, 'fields' | 'moreFields' | 'type' | 'valuesDropped'>,
  { whole }: { readonly whole: boolean },
): string {
  if (type !== 'changed') return type;
  if (valuesDropped === true) return 'changed (the values are no longer kept)';
  if (requestsDeletion({ fields, type })) return 'marked for deletion';
  const listed: string[] = [];
  let length = 0;
  for (const field of fields) {
    const text = fieldText(field);
    length += text.length + 2;
    if (listed.length > 0 && length > lineLength && !whole) break;
    listed.push(text);
  }
  const more = fields.length - listed.length + moreFields;
  if (listed.length === 0) return 'internal fields only';
  return `${listed.join(', ')}${more === 0 ? '' : ` and ${more} more`}`;
}

function fieldText({ after, before, field }: FieldDifference): string {
  if (before === undefined) return `+${field}=${after ?? ''}`;
  return after === undefined ? `-${field}` : `${field} ${before} → ${after}`;
}

/** `deployment/web`, followed by its namespace if that is not the current one. */
export function objectText({ kind, name, namespace }: ChangeRecord['object'], usual?: string): string {
  if (name === undefined) return `a ${kind.toLowerCase()} that you do not have permission to view`;
  const place = namespace === undefined || namespace === usual ? '' : ` in ${namespace}`;
  return `${kind.toLowerCase()}/${name}${place}`;
}
