import { resources } from '@berth/api';
import { expect, test } from 'vitest';
import { type TeamInput, teamObjects } from '../../../../test/bench/route-cost/team-input.ts';
import { readKeyPair } from '../../../world/src/index.ts';
import { connectRouteCompiler } from '../../src/routes/inputs/compiler-ports.ts';
import { reviewRouteObject } from '../../src/routes/status/route-review.ts';
import { areRoutesCompiled, compileRoutes } from '../../src/routes/table/route-compiler.ts';
import { RouteCluster } from './route-cluster.ts';

const ingresses = resources.ingresses.resource;

/** The objects are stored, but not compiled yet. */
function clusterWith(input: TeamInput): RouteCluster {
  const cluster = new RouteCluster();
  cluster.addServices('team/s0');
  cluster.add('IngressClass', 'team', { spec: { controller: 'berth.dev/ingress' } });
  cluster.add('Gateway', 'team/team', {
    spec: { gatewayClassName: 'berth', listeners: [{ name: 'http', port: 8080, protocol: 'HTTP' }] },
  });
  cluster.settle = () => undefined;
  for (const { content, kind, name } of teamObjects(input)) cluster.add(kind, `team/${name}`, content);
  return cluster;
}

function errorsOf(cluster: RouteCluster): string {
  const {
    ingresses: { reports },
    routes,
  } = compileRoutes(cluster);
  return [
    ...reports.flatMap(({ errors }) => errors),
    ...routes.flatMap(({ parents }) => parents[0]?.rejection?.message ?? []),
  ].join();
}

test.each<[TeamInput, string]>([
  [{ condition: 'headers', conditions: 25, bound: 1_000, paths: 10 }, 'instructions'],
  [{ filter: 'strip', items: 25, bound: 1_000, paths: 2, backends: 2 }, 'instructions'],
  [{ kind: 'HTTPRoute', filter: 'strip', items: 5, bound: 1_000, backends: 16 }, 'instructions'],
  [{ kind: 'HTTPRoute', condition: 'query', conditions: 8, bound: 1_000, hosts: 16 }, 'instructions'],
  [{ filter: 'origins', items: 25, bound: 1_000, objects: 6 }, 'routes of the namespace need'],
  [{ path: 'regex', paths: 2, bound: 1_000, repeats: 6 }, 'the limit for one regular expression is 5000'],
  [{ filter: 'headers', items: 300, chain: 4 }, '1200 headers'],
  [{ filter: 'cors', items: 8_000 }, '8000 headers and CORS origins'],
  [{ hosts: 2_001 }, '6003 paths'],
  [{ paths: 5_000, objects: 5, host: 'shared' }, '25010 paths'],
])('%j is over a limit, with or without cached expressions', (input, text) => {
  const first = errorsOf(clusterWith(input));
  expect(first).toContain(text);
  expect(errorsOf(clusterWith(input))).toBe(first);
});

test.each<TeamInput>([
  { path: 'regex', paths: 500, filter: 'rewrite', bound: 8 },
  { filter: 'strip', items: 2, bound: 8, paths: 300, backends: 300 },
  { hosts: 2_000 },
])('%j is served', (input) => {
  expect(errorsOf(clusterWith(input))).toBe('');
});

/** A thread on which reading a certificate takes far longer than the meter assumes. */
function slowThread(cluster: RouteCluster, timeOf: (read: number) => { cpuMs: number; waitMs?: number }) {
  const state = { cpuMs: 0, leftMs: Infinity, reads: 0, turns: [] as (() => void)[] };
  const termination = new Error('terminated');
  connectRouteCompiler(cluster, {
    readKeyPair(chainPem, keyPem) {
      const { cpuMs, waitMs = 0 } = timeOf(state.reads++);
      state.cpuMs += Math.min(cpuMs, state.leftMs);
      state.leftMs -= cpuMs + waitMs;
      if (state.leftMs < 0) throw termination;
      return readKeyPair(chainPem, keyPem);
    },
    thread: {
      cpuMs: () => state.cpuMs,
      soon: (run) => state.turns.push(run),
      runFor(timeoutMs, work) {
        state.leftMs = timeoutMs;
        try {
          work();
        } catch (error) {
          if (error !== termination) throw error;
        }
        return state.leftMs >= 0;
      },
    },
  });
  return state;
}

test('a slow compilation yields after each unit, and does none twice', () => {
  const cluster = clusterWith({ key: 'P-256', hosts: 5, secrets: 5 });
  const thread = slowThread(cluster, () => ({ cpuMs: 400 }));
  const progress: unknown[] = [areRoutesCompiled(cluster, () => progress.push('ready'))];
  for (const turn of thread.turns) {
    progress.push(thread.reads);
    turn();
  }
  expect(progress).toEqual([false, 1, 2, 3, 4, 5, 'ready']);
  expect([errorsOf(cluster), thread.reads]).toEqual(['', 5]);
});

test('a compilation ends although its inputs change after every slice', () => {
  const cluster = clusterWith({ key: 'P-256' });
  const { turns } = slowThread(cluster, () => ({ cpuMs: 50 }));
  let isReady = areRoutesCompiled(cluster, () => {
    isReady = true;
  });
  for (const [at, turn] of turns.entries().take(50)) {
    cluster.edit('secrets', 'team/tls0', () => ({ type: `${at}` }));
    turn();
  }
  expect(isReady).toBe(true);
});

test('an object that does not finish is stopped, keeps its paths closed, and recovers with its inputs', () => {
  const cluster = clusterWith({ key: 'P-256', path: 'regex', paths: 2, atom: 'admin' });
  const backend = { service: { name: 's0', port: { number: 80 } } };
  cluster.addServices('other/s0');
  for (const [key, host, path] of [
    ['team/public', 'h0.o0.test', '/admin70-0-1'],
    ['other/web', 'other.test', '/'],
  ])
    cluster.add('Ingress', key ?? '', { spec: { rules: [{ host, http: { paths: [{ path, backend }] } }] } });
  let cpuMs = 1e9;
  slowThread(cluster, () => ({ cpuMs }));
  const responses = () => ['h0.o0.test/admin70-0-1', 'other.test/'].map((url) => cluster.request(`http://${url}`));
  expect(responses()).toEqual([503, 'other/s0']);
  expect(errorsOf(cluster)).toMatch(/^the object takes more than 1000 ms of CPU time/);
  expect(reviewRouteObject(cluster, ingresses, { ...cluster.at(ingresses, 'team/o0') })).toEqual({
    excess: errorsOf(cluster),
  });
  cpuMs = 1;
  cluster.edit('secrets', 'team/tls0', () => ({ type: 'changed' }));
  expect(responses()).toEqual(['team/s0', 'other/s0']);
});

test.each([
  ['waits for a CPU', () => ({ cpuMs: 5, waitMs: 60_000 })],
  ['counts one pause as CPU time', (read: number) => ({ cpuMs: read === 0 ? 60_000 : 5 })],
])('a machine that %s turns no route into an error', (_name, timeOf) => {
  const cluster = clusterWith({ key: 'P-256' });
  slowThread(cluster, timeOf);
  expect([errorsOf(cluster), cluster.handshake('h0.o0.test')]).toEqual(['', 'web']);
});
