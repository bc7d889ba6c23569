import { FieldCollector, type FieldSet } from '../apply/field-set.ts';
import { fieldElement } from '../apply/fields-v1.ts';
import type { NamedField } from '../schema/message.ts';
import type { Kind } from './kind.ts';

/** Whether a request goes to the object's own URL or to `/status`. */
export type WrittenPart = 'object' | 'status';

const known = new WeakMap<Kind, Readonly<Record<WrittenPart, FieldSet>>>();

/** The fields that a request for one part cannot change. Its manager never gets ownership of them. */
export function ignoredFields(kind: Kind, part: WrittenPart): FieldSet {
  let sets = known.get(kind);
  if (sets === undefined) {
    sets = { object: besideObject(kind), status: besideStatus(kind) };
    known.set(kind, sets);
  }
  return sets[part];
}

function besideObject({ hasStatus }: Kind): FieldSet {
  const fields = new FieldCollector();
  if (hasStatus) fields.add([fieldElement('status')]);
  return fields;
}

/** `/status` can also set labels and annotations. */
function besideStatus({ message }: Kind): FieldSet {
  const fields = new FieldCollector();
  for (const { name } of message.fieldList)
    if (name !== 'status' && name !== 'metadata') fields.add([fieldElement(name)]);
  for (const { name } of metadataFields(message.fieldsByName.get('metadata')))
    if (name !== 'labels' && name !== 'annotations') fields.add([fieldElement('metadata'), fieldElement(name)]);
  return fields;
}

function metadataFields(metadata: NamedField | undefined): readonly NamedField[] {
  return metadata?.type.kind === 'message' ? metadata.type.message.fieldList : [];
}
