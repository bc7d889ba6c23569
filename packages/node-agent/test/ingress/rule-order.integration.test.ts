// Requires: haproxy

import type { ProxyRule } from '@berth/api';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { host, ProxyLab, route } from '../../../../test/support/node-agent/proxy-lab.ts';

const paths = ['/', '/a', '/a/', '/a-b', '/ab', '/a/b', '/a/b/c', '/b'];
const match = fc.record(
  {
    path: fc.record({ type: fc.constantFrom('exact', 'prefix', 'regex'), value: fc.constantFrom(...paths) }),
    method: fc.constantFrom('GET', 'DELETE'),
  },
  { requiredKeys: ['path'] },
);

function matchesGet({ method = 'GET', path: { type, value } }: ProxyRule, path: string): boolean {
  return method === 'GET' && (type === 'prefix' ? `${path}/`.startsWith(value.replace(/\/?$/, '/')) : path === value);
}

test('of random rules, the first one that matches wins', async () => {
  await using lab = await ProxyLab.open();
  const statuses = [500, 501, 502, 503, 504, 505, 506, 507];
  const hosts = (await fc.sample(fc.tuple(...statuses.map(() => match)), { numRuns: 50 })).map((matches) =>
    matches.map(
      ({ method, path }, at): ProxyRule => ({
        path,
        route: `${statuses[at]}`,
        ...(at % 3 !== 2 && method && { method }),
      }),
    ),
  );
  const routes = statuses.map((status) => ({ [status]: route([], { action: { type: 'respond', status } }) }));
  await lab.serve(Object.assign({}, ...routes, ...hosts.map((rules, at) => host(`h${at}.test`, rules))));
  for (const [at, rules] of hosts.entries()) {
    const replies = await Promise.all(paths.map((path) => lab.get(`h${at}.test`, path)));
    const expected = paths.map((path) => rules.find((rule) => matchesGet(rule, path))?.route ?? '404');
    expect(
      replies.map(({ status }) => `${status}`),
      JSON.stringify(rules),
    ).toEqual(expected);
  }
});
