import { expect, test } from 'vitest';
import { negotiateFormat } from '../../src/http/response-format.ts';

const table = (version: string) => `application/json;as=Table;v=${version};g=meta.k8s.io`;

test.each([
  [undefined, { kind: 'object', encoding: 'json' }],
  ['*/*', { kind: 'object', encoding: 'json' }],
  ['application/json, */*', { kind: 'object', encoding: 'json' }],
  ['application/vnd.kubernetes.protobuf,application/json', { kind: 'object', encoding: 'json' }],
  ['application/vnd.kubernetes.protobuf, */*', { kind: 'object', encoding: 'json' }],
  ['application/yaml', { kind: 'object', encoding: 'yaml' }],
  ['text/html, application/yaml;q=0.9, application/json;q=0.8', { kind: 'object', encoding: 'yaml' }],
  [`${table('v1')},${table('v1beta1')},application/json`, { kind: 'table', encoding: 'json', version: 'v1' }],
  [`${table('v1beta1')},application/json`, { kind: 'table', encoding: 'json', version: 'v1beta1' }],
  [`${table('v9')},application/json`, { kind: 'object', encoding: 'json' }],
  [
    'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1',
    { kind: 'metadata', encoding: 'json', version: 'v1' },
  ],
  ['application/json; charset="utf-8"', { kind: 'object', encoding: 'json' }],
])('Accept %s', (accept, form) => {
  expect(negotiateFormat(accept)).toEqual(form);
});

test.each(['application/vnd.kubernetes.protobuf', 'text/html', table('v9'), 'application/json;q=0'])(
  '%s matches no supported format',
  (accept) => {
    expect(negotiateFormat(accept)).toBeUndefined();
  },
);

test('a response that is not an object of a kind has no table format', () => {
  expect(negotiateFormat(`${table('v1')},application/json`, { transformed: false })).toEqual({
    kind: 'object',
    encoding: 'json',
  });
  expect(negotiateFormat(table('v1'), { transformed: false })).toBeUndefined();
});
