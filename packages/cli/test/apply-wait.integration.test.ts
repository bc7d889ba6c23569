// The commands that wait for a rollout, over HTTPS and with watches. The other cases run in virtual time.
import { afterAll, expect, test } from 'vitest';
import { openCiCluster, workload } from './ci-cluster.ts';
import { runCommand } from './data/data-cluster.ts';

const cluster = await openCiCluster();
afterAll(() => cluster[Symbol.asyncDispose]());

const waiting = { wait: true, timeout: 100 };

test.concurrent('a Job that is deleted as soon as it has completed gives 0', async () => {
  const job = workload('Job', 'migrate', 'job:done', { spec: { ttlSecondsAfterFinished: 0 } });
  expect((await cluster.apply('job', [job], waiting)).code).toBe(0);
});

test.concurrent('the rollout commands promote, follow and abort an applied canary', async () => {
  const annotations = { 'berth.dev/auto-rollback': '5s', 'berth.dev/canary': '5%:manual, 50%:manual' };
  const deploy = (image: string) =>
    cluster.apply('canary', [workload('Deployment', 'web', image, { annotations })], waiting);
  const rollout = (verb: string) => runCommand(`berth rollout ${verb} deployment/web -n canary`, cluster.kubeconfig);
  expect([(await deploy('web:1')).code, (await deploy('web:2')).code]).toEqual([0, 5]);
  expect(await rollout('promote')).toBe('deployment/web: revision 2 promoted past step 1\nexit 0');
  expect(await rollout('status')).toMatch(/\[50% until promoted\].*exit 5$/s);
  expect(await rollout('abort')).toMatch(/exit 0$/);
  expect(await rollout('status')).toMatch(/a user aborted revision 2.*exit 3$/s);
});
