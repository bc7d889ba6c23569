import type { AnyObject, Write, WriteRejection } from './controller.ts';

/** Records on the owner why a dependent could not be created, for example an exceeded quota. Empty for other writes. */
export function failedCreateEvents(about: AnyObject | undefined, { message, write }: WriteRejection): readonly Write[] {
  if (about === undefined || write.kind !== 'create') return [];
  return [{ kind: 'event', about, type: 'Warning', reason: 'FailedCreate', message: `Error creating: ${message}` }];
}
