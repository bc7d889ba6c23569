import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { utf8Length } from '../../schema/field-validation.ts';
import { checkQualifiedName } from '../../text/name-format.ts';
import type { Event } from './event.ts';

/**
 * An event must be in the namespace of its object, or in `default` if the object is cluster-scoped. An event with
 * `eventTime` follows the rules of `events.k8s.io`: its namespace can differ, and more fields are required.
 */
export function checkEvent(event: Event, errors: FieldErrorList): void {
  const [objectNamespace, eventNamespace] = [event.involvedObject.namespace ?? '', event.metadata.namespace ?? ''];
  const hasEventTime = event.eventTime !== undefined;
  const isValidNamespace =
    objectNamespace === ''
      ? eventNamespace === '' || eventNamespace === 'default' || (hasEventTime && eventNamespace === 'kube-system')
      : hasEventTime || objectNamespace === eventNamespace;
  if (!isValidNamespace) errors.invalid('involvedObject.namespace', objectNamespace, 'does not match event.namespace');
  if (!hasEventTime) return;
  const { reportingComponent = '' } = event;
  if (reportingComponent === '') errors.required('reportingComponent');
  else errors.invalidIf('reportingComponent', reportingComponent, checkQualifiedName(reportingComponent));
  for (const [field, bytesMax] of [
    ['reportingInstance', 128],
    ['action', 128],
    ['reason', 128],
    ['message', 1024],
  ] as const) {
    const value = event[field] ?? '';
    if (value === '' && field !== 'message') errors.required(field);
    if (utf8Length(value) > bytesMax) errors.tooLong(field, bytesMax);
  }
}
