import { expect, test } from 'vitest';
import { TokenUsers } from '../src/authentication/token-user.ts';
import { authenticationConfigurationMessage } from '../src/authentication/v1/authentication-configuration.ts';
import { parseConfiguration } from '../src/yaml/configuration-file.ts';

const issuer = { url: 'https://id.example.org', audiences: ['berth'] };
const mapped = (more: object) => ({ claimMappings: { username: { claim: 'sub', prefix: '' }, ...more } });
const rules = (...claimValidationRules: readonly object[]) => ({ claimValidationRules });
const extra = (valueExpression: string, key = 'example.org/team') => mapped({ extra: [{ key, valueExpression }] });
const byEmail = mapped({ username: { claim: 'email', prefix: '' } });
const entry = { issuer, ...mapped({}) };

function parse(fields: object, top: object = {}) {
  const head = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'AuthenticationConfiguration' };
  const text = JSON.stringify({ ...head, jwt: [{ ...entry, ...fields }], ...top });
  return parseConfiguration(authenticationConfigurationMessage, text).jwt ?? [];
}
const userOf = (fields: object, claims: object) =>
  parse(fields).map((each) => new TokenUsers(each).userOf({ sub: 'jane', ...claims }))[0];

test.each<[object, object, object]>([
  [{}, { email_verified: false }, {}],
  [{}, { jti: '7' }, { extra: { 'authentication.kubernetes.io/credential-id': ['JTI=7'] } }],
  [byEmail, { email: 'jane' }, {}],
  [byEmail, { email: 'jane', email_verified: 'true' }, {}],
  [mapped({ username: { claim: 'sub', prefix: 'id:' } }), {}, { username: 'id:jane' }],
  [mapped({ username: { expression: 'claims.a__dot__b[0].c' } }), { 'a.b': [{ c: 'x' }] }, { username: 'x' }],
  [mapped({ username: { expression: 'claims["a.b"]' } }), { 'a.b': 'x' }, { username: 'x' }],
  [mapped({ uid: { claim: 'sub' } }), {}, { uid: 'jane' }],
  [mapped({ uid: { expression: 'claims.?id.orValue("")' } }), {}, {}],
  [mapped({ groups: { claim: 'g', prefix: 'id:' } }), { g: ['a', 1] }, { groups: ['id:a'] }],
  [mapped({ groups: { claim: 'g', prefix: 'id:' } }), {}, {}],
  [mapped({ groups: { expression: 'claims.g.split(",")' } }), { g: 'a,,system:masters' }, { groups: ['a'] }],
  [extra('claims.team'), { team: 'a' }, { extra: { 'example.org/team': ['a'] } }],
  [extra('claims.team'), { team: null }, {}],
  [rules({ claim: 'hd', requiredValue: 'a' }, { expression: '!has(claims.guest)' }), { hd: 'a', undefined: 1 }, {}],
  [rules({ expression: 'claims.exp - claims.nbf <= 60 && claims.exp / 2.0 == 35.0' }), { exp: 70, nbf: 10 }, {}],
  [{ userValidationRules: [{ expression: 'user.username == "jane" && size(user.extra) == 0' }] }, {}, {}],
])('%j maps the claims %j', (fields, claims, user) => {
  expect(userOf(fields, claims)).toEqual({ username: 'jane', uid: '', groups: [], extra: {}, ...user });
});

test.each<[object, object, string]>([
  [{}, { sub: '' }, 'no claim sub'],
  [{}, { sub: 1 }, 'no claim sub'],
  [{}, { sub: 'system:admin' }, 'is reserved'],
  [byEmail, { email: 'jane', email_verified: false }, 'not verified'],
  [mapped({ username: { expression: 'claims.sub' } }), { sub: '' }, 'claimMappings.username must give a name'],
  [mapped({ uid: { claim: 'id' } }), {}, 'no claim id'],
  [mapped({ groups: { expression: 'claims.g' } }), { g: [1] }, 'list of strings, got [1]'],
  [rules({ claim: 'hd' }), {}, 'the claim hd of this token must be ""'],
  [rules({ expression: 'true' }, { expression: 'claims.sub' }), {}, 'it fails claimValidationRules[1]'],
  [rules({ expression: 'claims.hd != "a"' }), {}, 'claimValidationRules[0] cannot be evaluated: no such key'],
  [
    {
      ...mapped({ groups: { claim: 'g', prefix: '' } }),
      userValidationRules: [{ expression: 'user.groups.all(g, !g.startsWith("system:"))', message: 'bad group' }],
    },
    { g: 'system:masters' },
    'bad group',
  ],
])('%j rejects the claims %j', (fields, claims, reason) => {
  expect(() => userOf(fields, claims)).toThrow(reason);
});

test.each<[string, object, object?]>([
  ['apiVersion: Unsupported', {}, { apiVersion: 'v1' }],
  ['anonymous: Forbidden', {}, { anonymous: { enabled: false } }],
  ['jwt[1].issuer.url: Duplicate', {}, { jwt: [entry, entry] }],
  ['jwt[0].issuer.url: Required', {}, { jwt: [{}] }],
  ['unknown field "jwt[0].claimRules"', { claimRules: [] }],
  ['issuer.egressSelectorType: Forbidden', { issuer: { ...issuer, egressSelectorType: 'cluster' } }],
  ['issuer.url: Invalid', { issuer: { ...issuer, url: 'http://id.example.org' } }],
  ['issuer.audiences: Required', { issuer: { url: issuer.url } }],
  ['issuer.audiences[0]: Required', { issuer: { ...issuer, audiences: [''] } }],
  ['audienceMatchPolicy: Required', { issuer: { ...issuer, audiences: ['a', 'b'] } }],
  ['claimValidationRules[0]: Required', rules({})],
  ['[0].expression: Forbidden', rules({ claim: 'a', expression: 'false' })],
  ['[0].requiredValue: Forbidden', rules({ requiredValue: 'a', expression: 'true' })],
  ['compilation failed', rules({ expression: 'user.username == "a"' })],
  ['must evaluate to bool, not to int', rules({ expression: '1' })],
  ['claimMappings.username: Required', { claimMappings: {} }],
  ['username.prefix: Required', mapped({ username: { claim: 'sub' } })],
  ['groups.prefix: Forbidden', mapped({ groups: { expression: 'claims.g', prefix: 'a' } })],
  ['check claims.email_verified', mapped({ username: { expression: 'claims.email' } })],
  ['extra[0].key: Invalid', extra('"a"', 'authentication.kubernetes.io/pod-name')],
])('a file is rejected with %s', (error, fields, top) => {
  expect(() => parse(fields, top)).toThrow(error);
});
