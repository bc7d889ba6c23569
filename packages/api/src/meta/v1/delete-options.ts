import { flag, int64, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { typeFields } from './type-meta.ts';

export interface Preconditions {
  readonly uid?: string;
  readonly resourceVersion?: string;
}

const preconditions: Message<Preconditions> = message({
  name: 'meta.v1.Preconditions',
  description: 'Conditions that must be met before an operation is performed.',
  fields: {
    uid: text(1, 'The object must have this UID.', { keepZero: true }),
    resourceVersion: text(2, 'The object must have this resource version.', { keepZero: true }),
  },
});

export interface DeleteOptions {
  readonly kind?: string;
  readonly apiVersion?: string;
  readonly gracePeriodSeconds?: Int64;
  readonly preconditions?: Preconditions;
  readonly orphanDependents?: boolean;
  readonly propagationPolicy?: string;
  readonly dryRun?: readonly string[];
  readonly ignoreStoreReadErrorWithClusterBreakingPotential?: boolean;
}

export const deleteOptionsMessage: Message<DeleteOptions> = message({
  name: 'meta.v1.DeleteOptions',
  description: 'Options for deleting an object.',
  fields: {
    ...typeFields,
    gracePeriodSeconds: int64(
      1,
      'The grace period in seconds; 0 deletes immediately. The default depends on the kind.',
      {
        keepZero: true,
      },
    ),
    preconditions: nested(2, 'If these are not met, the deletion fails with a conflict.', preconditions),
    orphanDependents: flag(3, 'Deprecated form of propagationPolicy: true is Orphan, false is Background.', {
      keepZero: true,
    }),
    propagationPolicy: text(
      4,
      'Whether dependents are deleted after the object (Background), before it (Foreground) or kept (Orphan).',
      { keepZero: true, values: ['Background', 'Foreground', 'Orphan'] },
    ),
    dryRun: texts(5, 'If set to All, the request is checked but nothing is changed.', {
      ...atomicList,
      each: { values: ['All'] },
    }),
    ignoreStoreReadErrorWithClusterBreakingPotential: flag(6, 'In Kubernetes, deletes an unreadable object.', {
      keepZero: true,
      unsupported: 'deleting unreadable objects is not served by Berth yet',
    }),
  },
});
