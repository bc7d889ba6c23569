import { beforeAll, expect, test } from 'vitest';
import type { ForkState } from '../src/forks.ts';
import { apply, edited, exportedRun, linesOf, policy, proxy, shop, shopState, teamView } from './compared-shop.ts';

const shared = edited(shop.gateway, {
  'metadata/namespace': 'bank',
  'spec/listeners/0': { name: 'http', protocol: 'HTTP', port: 8082, allowedRoutes: { namespaces: { from: 'All' } } },
});
const route = edited(shop.docsRoute, { 'spec/parentRefs/0/namespace': 'bank' });

let state: ForkState;
beforeAll(async () => {
  state = await shopState([shared, route]);
});

test("a team's plan judges the backends and parents of routes on a Gateway that it may not list", async () => {
  const run = (...steps: readonly object[]) => exportedRun(state, { steps }, teamView());
  const changed = (values: Record<string, unknown>) => run(apply(edited(route, values)));
  const quiet = await changed({ 'spec/hostnames/1': 'manual.test' });
  expect(linesOf(quiet)).toEqual([]);
  expect(quiet.notJudged).toContain('the hosts, paths and filters of routes whose Gateway you may not list');
  expect(linesOf(await changed({ 'spec/rules/0/backendRefs/0/name': 'doc' }))).toEqual([
    expect.stringMatching(/^failure route:httproute\/shop\/docs:doc .*Service shop\/doc does not exist/),
  ]);
  expect(linesOf(await run(apply(policy('docs', 'docs', { policyTypes: ['Ingress'] }))))).toContainEqual(
    expect.stringMatching(/^failure route:httproute\/shop\/docs:docs .*blocks the ingress proxy/),
  );
  expect(linesOf(await run(apply(policy('docs', 'docs', { ingress: [{ from: [proxy] }] }))))).toEqual([]);
  expect(linesOf(await changed({ 'spec/parentRefs/0': { name: 'partners' } }))).toEqual([
    expect.stringMatching(/^failure .*its parent shop\/partners does not exist/),
  ]);
});

test("a team's plan judges its first Gateway and HTTPRoute", async () => {
  const hidden = ['gateways', 'httproutes'].map((plural) => `${plural}.gateway.networking.k8s.io`);
  const steps = [apply(shop.gateway, edited(shop.docsRoute, { 'spec/rules/0/backendRefs/0/port': 81 }))];
  const without = { ...state, kvs: state.kvs.filter(({ key }) => !hidden.some((each) => key.includes(each))) };
  expect(linesOf(await exportedRun(without, { steps }, teamView()))).toEqual([
    expect.stringMatching(/^failure route:docs.test:8081\/ .*no TCP port 81/),
  ]);
});

test("a team's plan does not claim that a class which it may not list is missing", async () => {
  const steps = [apply(edited(shop.admin, { 'spec/ingressClassName': 'alb' }))];
  expect(linesOf(await exportedRun(state, { steps }, teamView()))).toEqual([
    expect.stringMatching(/^failure route:admin.test\/ .*ingress class alb, which you may not list/),
  ]);
});
