import type { FaultList } from '../../errors/fault-list.ts';
import { orNone } from '../../kind/table-column.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDns1035Label, checkDnsSubdomain, checkPathSegment } from '../../text/name-format.ts';

export interface ParamKind {
  readonly apiVersion?: string;
  readonly kind?: string;
}

export const paramKind: Message<ParamKind> = message({
  name: 'admissionregistration.v1.ParamKind',
  description: 'The kind of the objects that hold the settings of a policy.',
  atomic: true,
  fields: {
    apiVersion: text(1, 'Its group and version.'),
    kind: text(2, 'The kind.'),
  },
  check({ apiVersion = '', kind = '' }, faults) {
    const [version = '', group, ...more] = apiVersion.split('/').reverse();
    if (apiVersion === '') faults.required('apiVersion');
    else if (more.length > 0) faults.invalid('apiVersion', apiVersion, 'must be VERSION or GROUP/VERSION');
    else
      faults.invalidIf(
        'apiVersion',
        apiVersion,
        checkDns1035Label(version) ?? ((group ?? '') === '' ? undefined : checkDnsSubdomain(group ?? '')),
      );
    if (kind === '') faults.required('kind');
    else faults.invalidIf('kind', kind, checkDns1035Label(kind.toLowerCase()));
  },
});

/** As `kubectl get` shows it. */
export function paramKindText({ apiVersion, kind }: ParamKind = {}): string {
  return orNone(kind === undefined ? '' : `${apiVersion}/${kind}`);
}

export interface ParamRef {
  readonly name?: string;
  readonly namespace?: string;
  readonly selector?: LabelSelector;
  readonly parameterNotFoundAction?: string;
}

export const paramRef: Message<ParamRef> = message({
  name: 'admissionregistration.v1.ParamRef',
  description: 'Where a policy gets its settings.',
  atomic: true,
  fields: {
    name: text(1, 'The object with this name.'),
    namespace: text(2, 'Its namespace; that of the object in question when absent.'),
    selector: nested(3, 'All objects with these labels: each of them must allow.', labelSelector),
    parameterNotFoundAction: text(4, 'What happens when there are none.', {
      keepZero: true,
      values: ['Allow', 'Deny'],
    }),
  },
  check: checkParamRef,
});

function checkParamRef({ name = '', parameterNotFoundAction, selector }: ParamRef, faults: FaultList): void {
  if ((name === '') === (selector === undefined)) faults.required('', 'one of name or selector must be specified');
  faults.invalidIf('name', name, checkPathSegment(name));
  if (parameterNotFoundAction === undefined) faults.required('parameterNotFoundAction');
}

/** As `kubectl get` shows it. */
export function paramRefText({ name, namespace, selector }: ParamRef = {}): string {
  if (name !== undefined) return `${namespace ?? '*'}/${name}`;
  return selector === undefined ? orNone('') : '*';
}
