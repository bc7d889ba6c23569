// The schemas of the bodies whose handlers have no exact type: requests, which arrive as `unknown`, and a few
// responses. Tests send the examples, and check the required fields, the bounds and the responses against a server.

import { descriptionLengthMax, tokenTtlSeconds } from '../join/join-token-store.ts';
import type { JsonSchema } from './endpoint.ts';

type Properties = Readonly<Record<string, JsonSchema>>;

const text = (description: string): JsonSchema => ({ type: 'string', description });
const time = (event: string): JsonSchema => text(`When ${event}, in RFC 3339.`);
const texts = (description: string): JsonSchema => ({ type: 'array', items: { type: 'string' }, description });

function object(required: Properties, optional: Properties = {}): JsonSchema {
  return { type: 'object', required: Object.keys(required), properties: { ...required, ...optional } };
}

const listOf = (item: JsonSchema): JsonSchema => object({ items: { type: 'array', items: item } });

const role = { type: 'string', enum: ['server', 'agent'], description: 'What a machine joins as.' };
const joinToken = {
  id: text('Identifies the token in lists and for its revocation.'),
  role,
  description: text('A note for administrators.'),
  createdAt: time('the token was created'),
  expiresAt: time('the token expires'),
};

const subject = {
  name: text('The user name in the certificate.'),
  certificateRequest: text('A certificate signing request in PEM, of which the server uses the public key.'),
};
const lifetime = {
  ttlSeconds: {
    type: 'integer',
    minimum: 60,
    maximum: 31_536_000,
    default: 7_776_000,
    description: 'The lifetime of the certificate.',
  },
};

export const writtenSchemas: Properties = {
  JoinTokenRequest: {
    ...object(
      { role },
      {
        ttlSeconds: {
          type: 'integer',
          minimum: tokenTtlSeconds.min,
          maximum: tokenTtlSeconds.max,
          default: tokenTtlSeconds.default,
          description: 'The lifetime of the token.',
        },
        description: { ...joinToken.description, maxLength: descriptionLengthMax },
      },
    ),
    examples: [{ role: 'agent', ttlSeconds: 3600, description: 'rack 7' }],
  },
  CreatedJoinToken: object({ token: text('The token. No later response contains it.'), ...joinToken }),
  JoinTokenList: listOf(object({ ...joinToken, expired: { type: 'boolean' } })),
  AdminRequest: object(subject, lifetime),
  UserRequest: object(subject, { ...lifetime, groups: texts('The groups of the user. None may be privileged.') }),
  IssuedCertificate: object({
    name: subject.name,
    certificate: text('The client certificate, in PEM.'),
    caCertificate: text('The CA certificates to trust, in PEM.'),
    expiresAt: time('the certificate expires'),
  }),
  UserList: listOf(
    object(
      { name: subject.name, state: { type: 'string', enum: ['valid', 'expired', 'revoked'] } },
      {
        createdAt: time('the certificate was issued'),
        expiresAt: time('the certificate expires'),
        revokedAt: time('the certificate was revoked'),
      },
    ),
  ),
  SessionRequest: {
    anyOf: [object({ code: text('A one-time code.') }), object({ token: text('A bearer token.') })],
  },
  RebootRequest: object(
    { nodes: texts('The names of the nodes.') },
    { slots: { type: 'integer', minimum: 1, maximum: 1000, description: 'How many nodes may restart at once.' } },
  ),
  PlanRequest: {
    description: 'A scenario, as in the file of `berth plan`. This schema lists only its main fields.',
    ...object(
      {},
      {
        steps: { type: 'array', items: { type: 'object' }, description: 'The changes and faults, in order.' },
        checks: { type: 'array', description: 'Replaces the default checks.' },
        accept: texts('The identifiers of the findings that are intended.'),
      },
    ),
    examples: [{ steps: [{ lose: { zone: 'dc-1' } }] }],
  },
};
