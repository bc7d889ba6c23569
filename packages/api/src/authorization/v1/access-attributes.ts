import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type LabelSelectorRequirement, labelSelectorRequirement } from '../../meta/v1/label-selector.ts';
import { required } from '../../schema/field.ts';
import { flag, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type FieldsOf, type Message, message } from '../../schema/message.ts';
import { unchecked } from '../../schema/unchecked.ts';

interface SelectorAttributes {
  readonly rawSelector?: string;
  readonly requirements?: readonly LabelSelectorRequirement[];
}

function selectorAttributes(of: 'Field' | 'Label'): Message<SelectorAttributes> {
  return message({
    name: `authorization.v1.${of}SelectorAttributes`,
    description: 'A selector of a request. RBAC decides without it.',
    fields: {
      rawSelector: text(1, 'The selector as in a query.'),
      requirements: list(2, 'The parsed selector.', unchecked(labelSelectorRequirement), atomicList),
    },
  });
}

export interface ResourceAttributes {
  readonly namespace?: string;
  readonly verb?: string;
  readonly group?: string;
  readonly version?: string;
  readonly resource?: string;
  readonly subresource?: string;
  readonly name?: string;
  readonly fieldSelector?: SelectorAttributes;
  readonly labelSelector?: SelectorAttributes;
}

const resourceAttributes: Message<ResourceAttributes> = message({
  name: 'authorization.v1.ResourceAttributes',
  description: 'An action on an API resource.',
  fields: {
    namespace: text(1, 'The namespace. Empty means cluster-wide.'),
    verb: text(2, 'The verb, e.g. get, list or create; * for all.'),
    group: text(3, 'The API group of the resource; * for all.'),
    version: text(4, 'The API version of the resource. Permissions do not depend on it.'),
    resource: text(5, 'The plural name of the resource; * for all.'),
    subresource: text(6, 'The subresource, e.g. log.'),
    name: text(7, 'The name of the object. Empty means all objects.'),
    fieldSelector: nested(8, 'The field selector of the request.', selectorAttributes('Field')),
    labelSelector: nested(9, 'The label selector of the request.', selectorAttributes('Label')),
  },
});

export interface NonResourceAttributes {
  readonly path?: string;
  readonly verb?: string;
}

const nonResourceAttributes: Message<NonResourceAttributes> = message({
  name: 'authorization.v1.NonResourceAttributes',
  description: 'An action on a non-resource path, such as /healthz.',
  fields: { path: text(1, 'The URL path.'), verb: text(2, 'The HTTP method in lowercase.') },
});

export interface AccessAttributes {
  readonly resourceAttributes?: ResourceAttributes;
  readonly nonResourceAttributes?: NonResourceAttributes;
}

/** The first two fields of every access review spec. */
export const accessFields: FieldsOf<AccessAttributes> = {
  resourceAttributes: nested(1, 'The action to check, for a resource request.', resourceAttributes),
  nonResourceAttributes: nested(2, 'The action to check, for a non-resource request.', nonResourceAttributes),
};

export function checkAccessAttributes(attributes: AccessAttributes, errors: FieldErrorList): void {
  const { nonResourceAttributes: path, resourceAttributes: resource } = attributes;
  if (resource !== undefined && path !== undefined)
    errors.invalid('nonResourceAttributes', path, 'cannot be specified in combination with resourceAttributes');
  if (resource === undefined && path === undefined)
    errors.invalid(
      'resourceAttributes',
      undefined,
      'exactly one of nonResourceAttributes or resourceAttributes must be specified',
    );
}

export interface SubjectAccessReviewStatus {
  readonly allowed: boolean;
  readonly denied?: boolean;
  readonly reason?: string;
  readonly evaluationError?: string;
}

export const accessReviewStatus: Message<SubjectAccessReviewStatus> = message({
  name: 'authorization.v1.SubjectAccessReviewStatus',
  description: 'The result of an access review.',
  fields: {
    allowed: required(flag(1, 'Whether the action is allowed.')),
    denied: flag(4, 'Whether an authorizer explicitly denied the action.'),
    reason: text(2, 'The role that allows the action, or the error in a role.'),
    evaluationError: text(3, 'An error that occurred during the authorization check.'),
  },
});
