import type { ApiObject, Ingress, Pod } from '@berth/api';
import { expect, test } from 'vitest';
import type { LiveService } from '../src/cluster/stack-view.ts';
import {
  errorText,
  type HostAnswer,
  hostDuties,
  hostRoutes,
  isError,
  patienceMs,
  requestHosts,
} from '../src/releases/host-verdicts.ts';
import type { PodRequest, PodResponse } from '../src/releases/release-run.ts';
import { converted } from './reviewed.ts';

const service = (host: object | readonly object[]) => ({
  image: 'a',
  'x-berth-host': [host].flat().map((each) => ({ host: 'shop.test', port: 80, ...each })),
});
const router = (rule: string, more: object = {}) => ({
  image: 'a',
  labels: {
    'traefik.enable': 'true',
    'traefik.http.routers.r.rule': rule,
    'traefik.http.services.r.loadbalancer.server.port': '80',
    ...more,
  },
});
const middleware = (key: string, value: string) => ({
  'traefik.http.routers.r.middlewares': 'm',
  [`traefik.http.middlewares.m.${key}`]: value,
});
const stripped = router('Host(`shop.test`) && PathPrefix(`/api`)', middleware('stripprefix.prefixes', '/api'));
const objectsOf = (services: object): readonly ApiObject[] => converted({ services }).stack.shared;
const routesOf = (services: object) => hostRoutes(objectsOf(services));
const shop = { web: service({}) };

function podOf(name: string, { isReady = true, metadata = {} } = {}): Pod {
  const containers = [{ name: 'vpn' }, { name: name.split('-')[0] }];
  return {
    metadata: { name, ...metadata },
    spec: { containers },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }] },
  } as unknown as Pod;
}

const liveOf = (...pods: Pod[]) =>
  new Map(
    [...Map.groupBy(pods, ({ metadata }) => metadata.name?.split('-')[0] ?? '')].map(([name, allPods]) => [
      name,
      { allPods } as unknown as LiveService,
    ]),
  );
const to = (location: string, status = 302): PodResponse => ({ status, location });

/** Visits the first route. Paths without a response give 200. */
async function visit(responses: Readonly<Record<string, PodResponse>>, services: object = shop) {
  const requests: PodRequest[] = [];
  const requestPod = async (request: PodRequest) => {
    if (requests.push(request) > 50) throw new Error('the visit does not end');
    return responses[request.path] ?? { status: 200 };
  };
  const routes = routesOf(services);
  const [answer] = await requestHosts({ requestPod }, routes, liveOf(podOf('web-1'), podOf('api-1')), {
    wanted: routes.slice(0, 1),
  });
  return { answer: answer as HostAnswer, requests };
}

test('each host and path is one route, except for wildcards, patterns and redirects', () => {
  const objects = objectsOf({
    web: service([{}, { host: 'plain.test', port: 81, https: false }, { host: '*.shop.test', https: false }]),
  });
  const summary = (all: readonly ApiObject[]) =>
    hostRoutes(all)
      .map(({ isHttps, key, port, workload }) => `${key} ${isHttps} ${workload}:${port.port}`)
      .sort();
  expect(summary([...objects, ...objects])).toEqual(['plain.test/ false web:81', 'shop.test/ true web:80']);
  expect(summary(JSON.parse(JSON.stringify(objects).replaceAll('"Prefix"', '"ImplementationSpecific"')))).toEqual([]);
  const annotations = { 'nginx.ingress.kubernetes.io/permanent-redirect': 'https://other.test' };
  expect(summary(objects.map((each) => ({ ...each, metadata: { ...each.metadata, annotations } })))).toEqual([]);
  expect(summary(objects.filter(({ kind }) => kind !== 'Service'))).toEqual([]);
  for (const spec of [{ selector: {} }, { ports: [] }])
    expect(summary(objects.map((each) => ({ ...each, spec: { ...(each as Ingress).spec, ...spec } })))).toEqual([]);
});

test('of two routes for a host and path the first counts, and only that of its host decides about HTTPS', () => {
  const [first, second] = [objectsOf({ web: service({ https: false }) }), objectsOf({ api: service({}) })];
  const tls = [{ hosts: ['other.test'] }, { hosts: ['shop.test'] }];
  const withTls = (count: number) =>
    first.map((each) => ({ ...each, spec: { ...(each as Ingress).spec, tls: tls.slice(0, count) } }));
  expect(hostRoutes([...first, ...second]).map(({ workload }) => workload)).toEqual(['web']);
  expect([1, 2].map((count) => hostRoutes(withTls(count))[0]?.isHttps)).toEqual([false, true]);
});

test('the ready replicas answer in turn, and a route without one has no answer', async () => {
  const stopping = podOf('web-1', { metadata: { deletionTimestamp: 'now' } });
  const pods = [stopping, podOf('web-2', { isReady: false }), podOf('web-3'), podOf('web-4')];
  const ports = { requestPod: async () => ({ status: 200 }) };
  const ask = async (turn: number, live = liveOf(...pods), own: Parameters<typeof requestHosts>[0] = ports) =>
    (await requestHosts(own, routesOf(shop), live, { turn })).map(({ container, pod }) => `${pod}/${container}`).join();
  expect([await ask(0), await ask(1), await ask(2)]).toEqual(['web-3/web', 'web-4/web', 'web-3/web']);
  expect([
    await ask(0, liveOf(stopping)),
    await ask(0, liveOf(...pods), { requestPod: async () => undefined }),
  ]).toEqual(['', '']);
});

test.each<[string, PodResponse, number]>([
  ['a path', to('/login'), 500],
  ['a relative path', to('login', 301), 500],
  ['its own host', to('http://shop.test/login', 308), 500],
  ['another host', to('https://accounts.test/login'), 302],
  ['another port', to('https://shop.test:8443/login'), 302],
  ['no URL', to('http://'), 302],
  ['nothing', { status: 304 }, 304],
  ['a created object', to('/login', 201), 201],
])('the final status after a location with %s', async (_case, response, status) => {
  expect((await visit({ '/': response, '/login': { status: 500 } })).answer.status).toBe(status);
});

test('a redirect reaches the service of the longest path, and its error names that path without the query', async () => {
  const services = { web: service({}), api: service({ path: '/auth' }) };
  const { answer } = await visit({ '/': to('/auth/login?token=1'), '/auth/login?token=1': { status: 500 } }, services);
  expect([answer.workload, answer.pod, errorText(answer)]).toEqual([
    'api',
    'api-1',
    'shop.test/ redirects to /auth/login, which answers with the status 500',
  ]);
  const workloadAt = async (path: string, all: object = services) =>
    (await visit({ '/': to(path) }, all)).answer.workload;
  expect([await workloadAt('/auth'), await workloadAt('/authors')]).toEqual(['api', 'web']);
});

test('an exact route gets only its own path', async () => {
  const [web, api] = routesOf({ web: service({}), api: service({ path: '/auth' }) }) as [never, HostAnswer['route']];
  const exact = objectsOf({ api: router('Host(`shop.test`) && Path(`/auth`)') });
  const workloadAt = async (location: string) => {
    const requestPod = async ({ path }: PodRequest) => (path === '/' ? to(location) : { status: 200 });
    const [answer] = await requestHosts(
      { requestPod },
      [web, ...hostRoutes(exact)],
      liveOf(podOf('web-1'), podOf('api-1')),
    );
    return answer?.workload;
  };
  expect([api.isExact, await workloadAt('/auth'), await workloadAt('/auth/x')]).toEqual([false, 'api', 'web']);
});

test('a visit keeps its cookies, and its scheme follows the redirects unless the proxy enforces HTTPS', async () => {
  const responses = {
    '/': { ...to('https://shop.test/a'), cookies: ['id=1; Path=/', 'b=2'] },
    '/a': { ...to('b'), cookies: ['id=3'] },
    '/b': to('http://shop.test/c'),
  };
  const sent = async (https: boolean) => (await visit(responses, { web: service({ https }) })).requests;
  expect((await sent(false)).map(({ cookie, isHttps }) => `${isHttps} ${cookie}`)).toEqual([
    'false ',
    'true id=1; b=2',
    'true id=3; b=2',
    'false id=3; b=2',
  ]);
  expect((await sent(true)).every(({ isHttps }) => isHttps)).toBe(true);
});

test('endless redirects, and a port on localhost only, are errors with their cause', async () => {
  const loop = await visit({ '/': to('/') });
  const closed = await visit({ '/': { status: 502, isLoopbackOnly: true } });
  expect([isError(loop.answer), errorText(loop.answer), loop.requests.length]).toEqual([
    true,
    'shop.test/ redirects without end',
    11,
  ]);
  expect(errorText(closed.answer)).toContain('listens only on localhost');
});

test('behind a middleware that changes the path, neither redirects nor a 404 count', async () => {
  const compressed = router('Host(`shop.test`)', middleware('compress', 'true'));
  expect([stripped, compressed].map((web) => routesOf({ web })[0]?.isRewritten)).toEqual([true, false]);
  expect((await visit({ '/api': to('/') }, { api: stripped, web: service({}) })).requests).toHaveLength(1);
  expect(isError((await visit({ '/api': { status: 404 } }, { api: stripped })).answer, ['shop.test/api'])).toBe(false);
  const routes = [...routesOf(shop), ...routesOf({ api: stripped })];
  const answers = await requestHosts(
    { requestPod: async ({ path }) => to(path === '/' ? '/api' : '/') },
    routes,
    liveOf(podOf('web-1'), podOf('api-1')),
  );
  expect(answers.map(({ isLoop, path }) => [path, isLoop])).toEqual([
    ['/', false],
    ['/api', false],
  ]);
});

const answerOf = (status: number, route = routesOf(shop)[0]) =>
  ({ route, status, path: '/', isLoop: false }) as HostAnswer;

test('the statuses that are errors, and how long each may last', () => {
  const statuses = [200, 302, 400, 401, 404, 499, 500, 501, 502, 504, 505];
  const errors = (pages?: readonly string[]) => statuses.filter((each) => isError(answerOf(each), pages));
  expect(errors(['other.test/'])).toEqual([400, 500, 501, 502, 504, 505]);
  expect(errors(['shop.test/'])).toEqual([400, 404, 500, 501, 502, 504, 505]);
  expect(statuses.filter((each) => patienceMs(answerOf(each), 0) === 60_000)).toEqual([502, 504]);
  expect([0, 10, 600].map((seconds) => patienceMs(answerOf(500), seconds))).toEqual([15_000, 15_000, 600_000]);
  expect([404, 500].map((each) => errorText(answerOf(each)).includes('failure_action: continue'))).toEqual([
    true,
    false,
  ]);
});

test('a host must do afterwards what it did before, and a new one must work', () => {
  const earlier = routesOf({ web: service([{}, { host: 'down.test' }]) });
  const planned = routesOf({
    web: service([{}, { host: 'down.test' }, { host: 'new.test' }, { host: 'new.test', path: '/a' }]),
    api: service({ host: 'api.test' }),
  });
  const duties = (status: number) => hostDuties([answerOf(status)], { earlier, planned }, []);
  const both = ['shop.test/', 'new.test/'];
  const added = ['new.test/', 'new.test/a', 'api.test/'];
  const judgedHosts = ['shop.test/', ...added];
  expect(duties(200)).toEqual({ workingHosts: ['shop.test/'], judgedHosts, pageHosts: both });
  expect(duties(404)).toEqual({ workingHosts: ['shop.test/'], judgedHosts, pageHosts: [] });
  expect(duties(500)).toEqual({ workingHosts: [], judgedHosts: added, pageHosts: [] });
});

test('a host that a release has broken stays judged until one has served', () => {
  const failed = { result: 'failed', hosts: ['shop.test/'], pages: ['shop.test/'] } as const;
  const served = { result: 'served', hosts: ['other.test/'] } as const;
  const duties = (...releases: (typeof failed | typeof served)[]) =>
    hostDuties([answerOf(404)], { earlier: [], planned: [] }, releases);
  expect(duties(served, failed)).toEqual({ workingHosts: [], judgedHosts: ['shop.test/'], pageHosts: ['shop.test/'] });
  expect(duties(served, failed, served).pageHosts).toEqual([]);
});

test('a request goes to the port of the pod, and none is sent to a pod that lacks it', async () => {
  const ask = async (targetPort: number | string) => {
    const routes = routesOf(shop).map((each) => ({ ...each, port: { ...each.port, targetPort } }));
    const pod = { ...podOf('web-1'), spec: { containers: [{ name: 'first' }, { name: 'second' }] } };
    const answers = await requestHosts({ requestPod: async ({ port }) => ({ status: port }) }, routes, liveOf(pod));
    return answers.map(({ container, status }) => [container, status]);
  };
  expect([await ask(204), await ask('http')]).toEqual([[['first', 204]], []]);
});

test('only an Ingress has routes, and only a Service is a backend', () => {
  const renamed = (from: string) =>
    objectsOf(shop).map((each) => (each.kind === from ? { ...each, kind: 'Other' } : each));
  expect([hostRoutes(renamed('Ingress')), hostRoutes(renamed('Service'))]).toEqual([[], []]);
});

test('a relative redirect keeps plain HTTP, and each status below 400 is a page', async () => {
  const { requests } = await visit({ '/': to('/login') }, { web: service({ https: false }) });
  expect(requests.map(({ isHttps }) => isHttps)).toEqual([false, false]);
  expect(hostDuties([answerOf(399)], { earlier: [], planned: [] }, []).pageHosts).toEqual(['shop.test/']);
});
