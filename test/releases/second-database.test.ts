import { resources } from '@berth/api';
import { createOneOff, liveServices, resolveService } from '@berth/stack';
import { expect, test } from 'vitest';
import { scaleStack } from '../../packages/cli/src/stack/stack-scaling.ts';
import { StackUser } from './stack-user.ts';

const waiting = { wait: true, timeoutSeconds: 90 };
const volumes = ['data:/var/lib/postgresql/data'];
const project = (more: object = {}) => ({
  'x-berth-snapshots': false,
  volumes: { data: {} },
  services: {
    db: { image: 'postgres:17', restart: 'always', volumes, ...more },
    dump: { image: 'postgres:17', restart: 'always', command: ['sh', '-c', 'pg_dump'], volumes: [`${volumes[0]}:ro`] },
  },
});

test('no command starts a second server on the files of a database', async () => {
  const user = await StackUser.open();
  const { cluster, context } = user;
  for (const more of [{ scale: 2 }, { deploy: { replicas: 2 } }, { 'x-berth-autoscale': { max: 2, cpu: '50%' } }])
    await expect(user.deploy(project(more))).rejects.toThrow('expected at most 1 replica, got 2: it runs PostgreSQL');
  expect(await user.deploy(project({ deploy: { update_config: { order: 'start-first' } } })), user.output).toBe(0);
  expect(cluster.get(resources.deployments, 'db')?.spec.strategy?.type).toBe('Recreate');
  await expect(scaleStack(context, ['db=2'], waiting)).rejects.toThrow('db cannot be scaled: it runs PostgreSQL');
  expect(await scaleStack(context, [], { ...waiting, factor: 2 })).toBe(0);
  expect(user.output).toMatch(/db is not scaled.*dump scaled from 1 to 2/s);
  const run = async (...command: string[]) =>
    await createOneOff(context, resolveService(context, await liveServices(context), 'db'), { command });
  for (const command of [[], ['postgres', '-p', '5433']])
    await expect(run(...command)).rejects.toThrow('cannot run its server');
  expect((await run('psql')).spec.containers[0]?.volumeMounts).toContainEqual(
    expect.objectContaining({ mountPath: '/var/lib/postgresql/data', readOnly: true }),
  );
});
