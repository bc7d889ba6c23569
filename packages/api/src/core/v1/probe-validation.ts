import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { firstAlternative } from '../../schema/one-of.ts';
import { checkPortName } from '../../text/name-format.ts';
import type { Lifecycle, LifecycleHandler } from './container-lifecycle.ts';
import type { HTTPGetAction, Probe, ProbeHandler } from './container-probe.ts';

const headerName = /^[-A-Za-z0-9]+$/;

export function checkProbe(probe: Probe, errors: FieldErrorList): void {
  checkHandler(probe, errors);
  const grace = probe.terminationGracePeriodSeconds;
  if (grace !== undefined && grace <= 0) {
    errors.invalid('terminationGracePeriodSeconds', grace, 'must be greater than 0');
  }
}

export function checkLifecycle(lifecycle: Lifecycle, errors: FieldErrorList): void {
  for (const name of ['postStart', 'preStop'] as const) {
    const handler = lifecycle[name];
    if (handler === undefined) continue;
    errors.within(name, () => {
      checkHandler(handler, errors);
    });
  }
}

/** A port by number or by name. */
export function checkPortReference(field: string, port: number | string | undefined, errors: FieldErrorList): void {
  if (typeof port === 'number') {
    if (port < 1 || port > 65535) errors.invalid(field, port, 'must be between 1 and 65535, inclusive');
  } else if (port !== undefined) {
    const error = port === '' ? 'must contain at least one letter (a-z)' : checkPortName(port);
    if (error !== undefined) errors.invalid(field, port, error);
  }
}

const actions = ['exec', 'httpGet', 'tcpSocket', 'grpc', 'sleep'] as const;

function checkHandler(handler: ProbeHandler | LifecycleHandler, errors: FieldErrorList): void {
  if (handler.exec !== undefined && (handler.exec.command ?? []).length === 0) errors.required('exec.command');
  if (handler.tcpSocket !== undefined) checkPortReference('tcpSocket.port', handler.tcpSocket.port, errors);
  if (handler.httpGet !== undefined) checkHttpGet(handler.httpGet, errors);
  if (firstAlternative(handler, actions, 'may not specify more than 1 handler type', errors) === undefined)
    errors.required('', 'must specify a handler type');
}

function checkHttpGet(action: HTTPGetAction, errors: FieldErrorList): void {
  checkPortReference('httpGet.port', action.port, errors);
  action.httpHeaders?.forEach(({ name }, index) => {
    if (name === undefined || name === '' || headerName.test(name)) return;
    const rule =
      "a valid HTTP header must consist of alphanumeric characters or '-' (e.g. 'X-Header-Name', regex used for validation " +
      "is '[-A-Za-z0-9]+')";
    errors.invalid(`httpGet.httpHeaders[${index}].name`, name, rule);
  });
}
