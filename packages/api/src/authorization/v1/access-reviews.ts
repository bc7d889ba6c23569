import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind } from '../../kind/kind.ts';
import { required } from '../../schema/field.ts';
import { nested, text, textListMap, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import {
  type AccessAttributes,
  accessFields,
  accessReviewStatus,
  checkAccessAttributes,
  type SubjectAccessReviewStatus,
} from './access-attributes.ts';

export interface SubjectAccessReviewSpec extends AccessAttributes {
  readonly user?: string;
  readonly groups?: readonly string[];
  readonly extra?: Readonly<Record<string, readonly string[]>>;
  readonly uid?: string;
}

const subjectAccessReviewSpec: Message<SubjectAccessReviewSpec> = message({
  name: 'authorization.v1.SubjectAccessReviewSpec',
  description: 'The user and the action to check.',
  fields: {
    ...accessFields,
    user: text(3, 'The name of the user.'),
    groups: texts(4, 'The groups of the user.', atomicList),
    extra: textListMap(5, 'Additional attributes of the user.'),
    uid: text(6, 'The UID of the user.'),
  },
  check(spec, errors) {
    checkAccessAttributes(spec, errors);
    if ((spec.user ?? '') === '' && (spec.groups ?? []).length === 0)
      errors.invalid('user', spec.user ?? '', 'at least one of user or group must be specified');
  },
});

const selfSubjectAccessReviewSpec: Message<AccessAttributes> = message({
  name: 'authorization.v1.SelfSubjectAccessReviewSpec',
  description: 'The action to check for the requesting user.',
  fields: accessFields,
  check: (spec: AccessAttributes, errors: FieldErrorList) => checkAccessAttributes(spec, errors),
});

export interface SubjectAccessReview extends ApiObject {
  readonly spec: SubjectAccessReviewSpec;
  readonly status?: SubjectAccessReviewStatus;
}

export interface SelfSubjectAccessReview extends ApiObject {
  readonly spec: AccessAttributes;
  readonly status?: SubjectAccessReviewStatus;
}

/** Like all reviews, these are evaluated immediately and never stored. */
const common = {
  group: 'authorization.k8s.io',
  version: 'v1',
  shortNames: [],
  categories: [],
  verbs: ['create'],
  subresources: [],
  nameError: () => undefined,
  columns: [],
  selectableFields: {},
} as const;

function reviewMessage(name: string, description: string): Message<SubjectAccessReview> {
  return message({
    name: `authorization.v1.${name}`,
    description,
    fields: {
      ...apiObjectFields,
      spec: required(nested(2, 'The access to check.', subjectAccessReviewSpec)),
      status: nested(3, 'The result of the review, set by the server.', accessReviewStatus),
    },
  });
}

export const subjectAccessReview: Kind<SubjectAccessReview> = kind({
  ...common,
  kind: 'SubjectAccessReview',
  plural: 'subjectaccessreviews',
  singular: 'subjectaccessreview',
  namespaced: false,
  message: reviewMessage('SubjectAccessReview', 'Checks whether a user or group can perform an action.'),
});

export const localSubjectAccessReview: Kind<SubjectAccessReview> = kind({
  ...common,
  kind: 'LocalSubjectAccessReview',
  plural: 'localsubjectaccessreviews',
  singular: 'localsubjectaccessreview',
  namespaced: true,
  message: reviewMessage(
    'LocalSubjectAccessReview',
    'Checks whether a user or group can perform an action in a namespace.',
  ),
});

export const selfSubjectAccessReview: Kind<SelfSubjectAccessReview> = kind({
  ...common,
  kind: 'SelfSubjectAccessReview',
  plural: 'selfsubjectaccessreviews',
  singular: 'selfsubjectaccessreview',
  namespaced: false,
  message: message({
    name: 'authorization.v1.SelfSubjectAccessReview',
    description: 'Checks whether the requesting user can perform an action. Used by kubectl auth can-i.',
    fields: {
      ...apiObjectFields,
      spec: required(nested(2, 'The access to check.', selfSubjectAccessReviewSpec)),
      status: nested(3, 'The result of the review, set by the server.', accessReviewStatus),
    },
  }),
});
