import type { FieldErrorList } from '../../errors/field-error-list.ts';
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
  description: 'The kind of the objects that hold the parameters of a policy.',
  atomic: true,
  fields: {
    apiVersion: text(1, 'The API group and version of the kind.'),
    kind: text(2, 'The name of the kind.'),
  },
  check({ apiVersion = '', kind = '' }, errors) {
    const [version = '', group, ...more] = apiVersion.split('/').reverse();
    if (apiVersion === '') errors.required('apiVersion');
    else if (more.length > 0) errors.invalid('apiVersion', apiVersion, 'must be VERSION or GROUP/VERSION');
    else
      errors.invalidIf(
        'apiVersion',
        apiVersion,
        checkDns1035Label(version) ?? ((group ?? '') === '' ? undefined : checkDnsSubdomain(group ?? '')),
      );
    if (kind === '') errors.required('kind');
    else errors.invalidIf('kind', kind, checkDns1035Label(kind.toLowerCase()));
  },
});

/** Formats the ParamKind column of `kubectl get`. */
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
  description: 'Selects the parameter objects for a policy.',
  atomic: true,
  fields: {
    name: text(1, 'The name of the parameter object.'),
    namespace: text(2, 'The namespace of the parameter objects. Defaults to the namespace of the request.'),
    selector: nested(3, 'Selects parameter objects by label. The policy is evaluated for each of them.', labelSelector),
    parameterNotFoundAction: text(4, 'Whether to allow or deny the request if no parameter object is found.', {
      keepZero: true,
      values: ['Allow', 'Deny'],
    }),
  },
  check: checkParamRef,
});

function checkParamRef({ name = '', parameterNotFoundAction, selector }: ParamRef, errors: FieldErrorList): void {
  if ((name === '') === (selector === undefined)) errors.required('', 'one of name or selector must be specified');
  errors.invalidIf('name', name, checkPathSegment(name));
  if (parameterNotFoundAction === undefined) errors.required('parameterNotFoundAction');
}

/** Formats the ParamRef column of `kubectl get`. */
export function paramRefText({ name, namespace, selector }: ParamRef = {}): string {
  if (name !== undefined) return `${namespace ?? '*'}/${name}`;
  return selector === undefined ? orNone('') : '*';
}
