import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind } from '../../kind/kind.ts';
import { nested } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { type UserInfo, userInfo } from './user-info.ts';

export interface SelfSubjectReviewStatus {
  readonly userInfo?: UserInfo;
}

const selfSubjectReviewStatus: Message<SelfSubjectReviewStatus> = message({
  name: 'authentication.v1.SelfSubjectReviewStatus',
  description: 'The result of a SelfSubjectReview.',
  fields: { userInfo: nested(1, 'The identity of the requesting user.', userInfo) },
});

export interface SelfSubjectReview extends ApiObject {
  readonly status?: SelfSubjectReviewStatus;
}

const selfSubjectReviewMessage: Message<SelfSubjectReview> = message({
  name: 'authentication.v1.SelfSubjectReview',
  description: 'Returns the identity of the requesting user. Used by kubectl auth whoami.',
  fields: {
    ...apiObjectFields,
    status: nested(2, 'The result of the review, set by the server.', selfSubjectReviewStatus),
  },
});

/** Like all reviews, it is evaluated immediately and never stored. */
export const selfSubjectReview: Kind<SelfSubjectReview> = kind({
  group: 'authentication.k8s.io',
  version: 'v1',
  kind: 'SelfSubjectReview',
  plural: 'selfsubjectreviews',
  singular: 'selfsubjectreview',
  namespaced: false,
  message: selfSubjectReviewMessage,
  verbs: ['create'],
  subresources: [],
  nameError: () => undefined,
  columns: [],
});
