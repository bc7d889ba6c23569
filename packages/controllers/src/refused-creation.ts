import type { AnyObject, Refusal, Write } from './controller.ts';

/** Tells the owner why one of its dependents is not there, as when a quota is used up. Empty for other writes. */
export function failedCreateEvents(about: AnyObject | undefined, { message, write }: Refusal): readonly Write[] {
  if (about === undefined || write.kind !== 'create') return [];
  return [{ kind: 'event', about, type: 'Warning', reason: 'FailedCreate', message: `Error creating: ${message}` }];
}
