import type { ApiObject } from '@berth/api';
import { expect, test } from 'vitest';
import { passwordChanges } from '../src/review/password-changes.ts';

/** A route is written as `HOST/PATH`, and begins with `!` if it has a password. */
function ingressOf(route: string): ApiObject {
  const [, mark, host, path] = /^(!?)([^/]+)(.*)$/.exec(route) ?? [];
  const annotations = mark ? { 'nginx.ingress.kubernetes.io/auth-type': 'basic' } : {};
  const spec = { rules: [{ host, http: { paths: [{ path: path || '/' }] } }] };
  return { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', metadata: { annotations }, spec } as ApiObject;
}

test.each([
  ['a site loses its password', '!a', 'a', [], ['a']],
  ['a protected path falls to the open site', 'a !a/admin', 'a', [], ['a/admin']],
  ['an open path is added within a protected site', '!a', '!a a/api', [], ['a/api']],
  ['the password of a path moves to the whole site', 'a !a/admin', '!a', ['a'], []],
  ['a protected site is removed', '!a b', 'b', [], []],
  ['a path only begins like a protected one', 'a !a/admin', 'a !a/admin a/administration', [], []],
])('%s', (_title, before, after, added, removed) => {
  expect(passwordChanges(before.split(' ').map(ingressOf), after.split(' ').map(ingressOf))).toEqual({
    added,
    removed,
  });
});
