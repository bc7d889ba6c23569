import { expect, test } from 'vitest';
import { deployment, plan, stateOf } from '../../../test/support/fork/forked-state.ts';
import { apply, claim, edited, linesOf, object, service } from './compared-shop.ts';
import { RollingCluster } from './rolling-cluster.ts';

const annotations = { 'berth.dev/auto-rollback': '5s', 'berth.dev/canary': '0%:manual' };
const settings = (name: string, data: object = { KEY: 'a' }) => object('ConfigMap', name, { data });

/** Each release reads a ConfigMap, and calls a Service, of its own name. */
function release(name: string): object {
  const env = [
    { name: 'KEY', valueFrom: { configMapKeyRef: { name, key: 'KEY' } } },
    { name: 'URL', value: `http://${name}:80` },
  ];
  return deployment('web', 1, { image: 'v1', env }, { annotations });
}

/** Only the stable release mounts the claim. */
async function waitingCanary(): Promise<RollingCluster> {
  const cluster = await RollingCluster.open({ annotations: {}, spec: { replicas: 1 } });
  const stable = edited(release('old'), {
    'metadata/annotations': { 'berth.dev/auto-rollback': '5s' },
    'main/volumeMounts': [{ name: 'data', mountPath: '/data' }],
    'pod/volumes': [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }],
  });
  const needs = ['old', 'new'].flatMap((name) => [settings(name), deployment(name, 1), service(name, 80)]);
  for (const manifests of [[...needs, claim('data'), stable], [release('new')]]) {
    await cluster.apply(...manifests);
    await cluster.pass(30);
  }
  return cluster;
}

async function failures({ fork }: RollingCluster, step: object): Promise<string> {
  const { runs } = await plan(await stateOf(fork), { namespace: 'default', steps: [step] });
  return runs
    .flatMap(linesOf)
    .filter((line) => line.startsWith('failure'))
    .join('\n');
}

test('during a canary, a plan judges what both revisions need', async () => {
  await using cluster = await waitingCanary();
  expect(await failures(cluster, apply(settings('other')))).toBe('');
  for (const name of ['old', 'new']) {
    expect(await failures(cluster, apply(settings(name, {})))).toContain(
      `pod:deployment/default/web:configmap/${name}`,
    );
    expect(await failures(cluster, { delete: `service/${name}` })).toContain('deployment/default/web');
  }
});

test('after an abort, a plan judges the stable revision, and compares a new one with it', async () => {
  await using cluster = await waitingCanary();
  await cluster.abort();
  await cluster.pass(30);
  expect(await failures(cluster, apply(settings('old', {})))).toContain('pod:deployment/default/web:configmap/old');
  expect(await failures(cluster, { delete: 'service/old' })).toContain('deployment/default/web');
  expect(await failures(cluster, apply(settings('new', {})))).toBe('');
  expect(await failures(cluster, apply(release('old')))).toContain('mount:deployment/default/web');
});
