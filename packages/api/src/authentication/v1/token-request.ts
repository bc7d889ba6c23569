import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { filled } from '../../schema/field.ts';
import { int64, nested, text, texts, time } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';

export interface BoundObjectReference {
  readonly kind?: string;
  readonly apiVersion?: string;
  readonly name?: string;
  readonly uid?: string;
}

const boundObjectReference: Message<BoundObjectReference> = message({
  name: 'authentication.v1.BoundObjectReference',
  description: 'The object that a token is bound to. Deleting the object invalidates the token.',
  fields: {
    kind: text(1, 'Pod, Secret or Node.', { values: ['Node', 'Pod', 'Secret'] }),
    apiVersion: text(2, 'Group and version of the object.'),
    name: text(3, 'Name of the object.'),
    uid: text(4, 'The UID of the object. If set, it must match.'),
  },
});

export interface TokenRequestSpec {
  readonly audiences?: readonly string[];
  readonly boundObjectRef?: BoundObjectReference;
  readonly expirationSeconds?: number;
}

const tokenRequestSpec: Message<TokenRequestSpec> = message({
  name: 'authentication.v1.TokenRequestSpec',
  description: 'The audiences, lifetime and binding of the requested token.',
  fields: {
    audiences: texts(1, 'The audiences of the token. Defaults to the API server.', { ...atomicList, itemsMax: 32 }),
    boundObjectRef: nested(3, 'The token is valid only while this object exists.', boundObjectReference),
    expirationSeconds: int64(4, 'The requested lifetime of the token. The server may shorten it.', {
      keepZero: true,
      default: 3600,
      min: 600,
      max: 4294967296,
      rule: 'may not specify a duration less than 10 minutes',
    }),
  },
});

export interface TokenRequestStatus {
  readonly token?: string;
  readonly expirationTimestamp?: string;
}

const tokenRequestStatus: Message<TokenRequestStatus> = message({
  name: 'authentication.v1.TokenRequestStatus',
  description: 'The issued token.',
  fields: {
    token: text(1, 'The bearer token.'),
    expirationTimestamp: time(2, 'The time at which the token expires.'),
  },
});

export interface TokenRequest extends ApiObject {
  readonly spec: TokenRequestSpec;
  readonly status?: TokenRequestStatus;
}

export const tokenRequestMessage: Message<TokenRequest> = message({
  name: 'authentication.v1.TokenRequest',
  description: 'Requests a token for a ServiceAccount through its token subresource.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The parameters of the requested token.', tokenRequestSpec)),
    status: nested(3, 'The issued token. Ignored in requests.', tokenRequestStatus),
  },
});
