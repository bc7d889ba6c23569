import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind } from '../../kind/kind.ts';
import { required } from '../../schema/field.ts';
import { flag, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { type UserInfo, userInfo } from './user-info.ts';

export interface TokenReviewSpec {
  readonly token: string;
  readonly audiences?: readonly string[];
}

const tokenReviewSpec: Message<TokenReviewSpec> = message({
  name: 'authentication.v1.TokenReviewSpec',
  description: 'The token to authenticate.',
  fields: {
    token: required(text(1, 'The bearer token.')),
    audiences: texts(2, 'The token must be valid for one of these audiences. Defaults to the API server.', atomicList),
  },
});

export interface TokenReviewStatus {
  readonly authenticated?: boolean;
  readonly user?: UserInfo;
  readonly error?: string;
  readonly audiences?: readonly string[];
}

const tokenReviewStatus: Message<TokenReviewStatus> = message({
  name: 'authentication.v1.TokenReviewStatus',
  description: 'The result of authenticating a token.',
  fields: {
    authenticated: flag(1, 'Whether the token is valid.'),
    user: nested(2, 'The user that the token identifies.', userInfo),
    error: text(3, 'Why the token could not be authenticated.'),
    audiences: texts(4, 'The requested audiences for which the token is valid.', atomicList),
  },
});

export interface TokenReview extends ApiObject {
  readonly spec: TokenReviewSpec;
  readonly status?: TokenReviewStatus;
}

const tokenReviewMessage: Message<TokenReview> = message({
  name: 'authentication.v1.TokenReview',
  description: 'Authenticates a token and returns its user.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The token to authenticate.', tokenReviewSpec)),
    status: nested(3, 'The result of the review, set by the server.', tokenReviewStatus),
  },
});

/** Like all reviews, it is evaluated immediately and never stored. */
export const tokenReview: Kind<TokenReview> = kind({
  group: 'authentication.k8s.io',
  version: 'v1',
  kind: 'TokenReview',
  plural: 'tokenreviews',
  singular: 'tokenreview',
  namespaced: false,
  message: tokenReviewMessage,
  verbs: ['create'],
  subresources: [],
  nameError: () => undefined,
  columns: [],
});
