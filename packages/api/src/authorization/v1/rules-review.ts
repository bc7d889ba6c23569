import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind } from '../../kind/kind.ts';
import { required } from '../../schema/field.ts';
import { flag, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';

export interface ResourceRule {
  readonly verbs: readonly string[];
  readonly apiGroups?: readonly string[];
  readonly resources?: readonly string[];
  readonly resourceNames?: readonly string[];
}

const resourceRule: Message<ResourceRule> = message({
  name: 'authorization.v1.ResourceRule',
  description: 'The actions allowed on a set of resources.',
  fields: {
    verbs: required(texts(1, 'The allowed verbs.', atomicList)),
    apiGroups: texts(2, 'The API groups of the resources.', atomicList),
    resources: texts(3, 'The resources that the rule applies to.', atomicList),
    resourceNames: texts(4, 'Restricts the rule to objects with these names.', atomicList),
  },
});

export interface NonResourceRule {
  readonly verbs: readonly string[];
  readonly nonResourceURLs?: readonly string[];
}

const nonResourceRule: Message<NonResourceRule> = message({
  name: 'authorization.v1.NonResourceRule',
  description: 'The actions allowed on a set of non-resource paths.',
  fields: {
    verbs: required(texts(1, 'The allowed verbs.', atomicList)),
    nonResourceURLs: texts(2, 'The URL paths that the rule applies to.', atomicList),
  },
});

export interface SubjectRulesReviewStatus {
  readonly resourceRules: readonly ResourceRule[];
  readonly nonResourceRules: readonly NonResourceRule[];
  readonly incomplete: boolean;
  readonly evaluationError?: string;
}

/** Protobuf cannot distinguish an empty list from an absent one. */
const possiblyEmptyList = { ...atomicList, mayBeEmpty: true, default: [] };

const subjectRulesReviewStatus: Message<SubjectRulesReviewStatus> = message({
  name: 'authorization.v1.SubjectRulesReviewStatus',
  description: 'The permissions of a user in a namespace.',
  fields: {
    resourceRules: required(list(1, 'The permissions on resources.', resourceRule, possiblyEmptyList)),
    nonResourceRules: required(list(2, 'The permissions on non-resource paths.', nonResourceRule, possiblyEmptyList)),
    incomplete: required(flag(3, 'Whether the user may have permissions that are not listed.')),
    evaluationError: text(4, 'An error that occurred during the authorization check.'),
  },
});

export interface SelfSubjectRulesReviewSpec {
  readonly namespace?: string;
}

const selfSubjectRulesReviewSpec: Message<SelfSubjectRulesReviewSpec> = message({
  name: 'authorization.v1.SelfSubjectRulesReviewSpec',
  description: 'The scope of a rules review.',
  fields: { namespace: text(1, 'The namespace for which to list permissions.') },
});

export interface SelfSubjectRulesReview extends ApiObject {
  readonly spec: SelfSubjectRulesReviewSpec;
  readonly status?: SubjectRulesReviewStatus;
}

/** Like all reviews, it is evaluated immediately and never stored. */
export const selfSubjectRulesReview: Kind<SelfSubjectRulesReview> = kind({
  group: 'authorization.k8s.io',
  version: 'v1',
  kind: 'SelfSubjectRulesReview',
  plural: 'selfsubjectrulesreviews',
  singular: 'selfsubjectrulesreview',
  namespaced: false,
  message: message({
    name: 'authorization.v1.SelfSubjectRulesReview',
    description: 'Lists the permissions of the requesting user in a namespace. Used by kubectl auth can-i --list.',
    fields: {
      ...apiObjectFields,
      spec: required(nested(2, 'The namespace to review.', selfSubjectRulesReviewSpec)),
      status: nested(3, 'The result of the review, set by the server.', subjectRulesReviewStatus),
    },
  }),
  verbs: ['create'],
  subresources: [],
  nameError: () => undefined,
  columns: [],
});
