import { type Kind, resources } from '@berth/api';
import { earlierTargetsAnnotation } from '@berth/api/rollout';
import { expect, test } from 'vitest';
import { deployment, plan, stateOf } from '../../../test/support/fork/forked-state.ts';
import { apply, edited, ingress, linesOf, nginx, pathTo, policy, service } from './compared-shop.ts';
import { RollingCluster } from './rolling-cluster.ts';

const rollback = { 'berth.dev/auto-rollback': '5s' };
const site = ingress('site', 'shop.test', [pathTo('/', 'web')]);
const web = (image: string, port?: number, annotations: object = rollback) =>
  deployment('web', 1, { image, ports: port ? [{ containerPort: port }] : [] }, { annotations });

async function serving(workload: object): Promise<RollingCluster> {
  const cluster = await RollingCluster.open({ annotations: {}, spec: { replicas: 0 } });
  await cluster.apply(workload, service('web', 80), site);
  await cluster.pass(30);
  return cluster;
}

const readyPorts = ({ fork }: RollingCluster) =>
  fork.core.cache
    .of(resources.endpointSlices)
    .labelled('default', { 'kubernetes.io/service-name': 'web' })
    .flatMap(({ endpoints, ports }) =>
      endpoints?.some(({ conditions }) => conditions?.ready) ? ports?.[0]?.port : [],
    );

test.each([
  [rollback, 80],
  [{}, 8080],
])('if the Service changes first, a workload with %j is reached at %i', async (annotations, port) => {
  await using cluster = await serving(web('v1', 80, annotations));
  for (const [object, expected] of [
    [service('web', 80, 8080), port],
    [web('bad', 8080, annotations), port],
    [web('v2', 8080, annotations), 8080],
  ] as const) {
    await cluster.apply(object);
    await cluster.pass(30);
    expect(readyPorts(cluster)).toEqual([expected]);
  }
});

test.each([null, '{', '[null]', '[{"name":"main","targetPort":80,"selector":"(("}]'])(
  'the record %s keeps no port',
  async (text) => {
    await using cluster = await serving(web('v1', 80));
    await cluster.apply(service('web', 80, 8080));
    await cluster.patch(
      { metadata: { annotations: { [earlierTargetsAnnotation]: text } } },
      resources.services as Kind,
    );
    await cluster.pass(5);
    expect(readyPorts(cluster)).toEqual([8080]);
  },
);

const moved = [web('v2', 8080), service('web', 80, 8080)];

test.each<[string, number | undefined, readonly object[], RegExp]>([
  ['a declared port', 80, moved, /^$/],
  ['an undeclared port', undefined, moved, /^failure .* leads to its port 8080 instead of 80$/],
  ['only the Service', 80, moved.slice(1), /^warning .* so it keeps port 80$/],
  [
    'a selector',
    80,
    [
      edited(web('v2', 80), { 'spec/template/metadata/labels': { app: 'web', v: '2' } }),
      edited(service('web', 80), { 'spec/selector/v': '2' }),
    ],
    /^failure .* no longer reaches it$/,
  ],
  [
    'a rewriting',
    80,
    [web('v2', 80), edited(site, { 'metadata/annotations': { [`${nginx}/rewrite-target`]: '/app' } })],
    /^failure .* rewrites its paths/,
  ],
  [
    'a policy',
    80,
    [...moved, policy('web', 'web', { ingress: [{ ports: [{ port: 8080 }] }] })],
    /^failure .* network policies/,
  ],
])('a plan judges the stable revision when a release changes %s', async (_case, port, objects, expected) => {
  await using cluster = await serving(web('v1', port));
  const { runs } = await plan(await stateOf(cluster.fork), { namespace: 'default', steps: [apply(...objects)] });
  expect(
    runs
      .flatMap(linesOf)
      .filter((line) => / (?:stable|kept):/.test(line))
      .join(),
  ).toMatch(expected);
});
