import type { StatusCause, StatusDetails, StatusFields } from '../../errors/status.ts';
import { int32, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { type ListMeta, listMeta } from './list-meta.ts';
import { typeFields } from './type-meta.ts';

const statusCause: Message<StatusCause> = message({
  name: 'meta.v1.StatusCause',
  description: 'One reason why a request failed.',
  fields: {
    reason: text(1, 'A machine-readable reason, e.g. FieldValueRequired.'),
    message: text(2, 'A human-readable description.'),
    field: text(3, 'Path of the field, e.g. spec.containers[0].name.'),
  },
});

const statusDetails: Message<StatusDetails> = message({
  name: 'meta.v1.StatusDetails',
  description: 'Details of a Status, such as the affected object.',
  fields: {
    name: text(1, 'Name of the object.'),
    group: text(2, 'API group of the kind.'),
    kind: text(3, 'Resource or kind of the object.'),
    causes: list(4, 'The individual causes, e.g. one for each invalid field.', statusCause, atomicList),
    retryAfterSeconds: int32(5, 'How long to wait before trying again.'),
    uid: text(6, 'UID of the object.'),
  },
});

export interface Status extends StatusFields {
  readonly metadata?: ListMeta;
}

export const status: Message<Status> = message({
  name: 'meta.v1.Status',
  description: 'The result of a request that returns no object.',
  fields: {
    ...typeFields,
    metadata: nested(1, 'List metadata. Used only for a continue token.', listMeta),
    status: text(2, 'Success or Failure.'),
    message: text(3, 'A human-readable description of the result.'),
    reason: text(4, 'Machine-readable reason of a failure, e.g. NotFound.'),
    details: nested(5, 'Details of the result.', statusDetails),
    code: int32(6, 'HTTP status code.'),
  },
});
