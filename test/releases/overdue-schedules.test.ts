import { expect, test } from 'vitest';
import { inspectWorkloads } from '../../packages/api/src/health/workload-health.ts';
import { startStack, stopStack } from '../../packages/cli/src/stack/stack-stop.ts';
import { showStack } from '../../packages/cli/src/stack/stack-tables.ts';
import { StackUser } from './stack-user.ts';

const waiting = { wait: true, timeoutSeconds: 90 };
const frequent = (image: string) => ({ image, 'x-berth-schedule': '*/10 * * * *' });

async function deployed(project: object): Promise<StackUser> {
  const user = await StackUser.open();
  expect(await user.deploy({ services: project }), user.output).toBe(0);
  return user;
}

function problemsOf({ cluster }: StackUser) {
  return inspectWorkloads((kind) => cluster.list(kind), cluster.world.clock.wallMs()).problems;
}

async function ps(user: StackUser): Promise<string> {
  user.output = '';
  await showStack(user.context);
  return user.output;
}

test('a schedule whose run hangs is overdue after its second time, until a run succeeds', async () => {
  const user = await deployed({ report: frequent('report:1') });
  user.cluster.hangingImages.add('report:1');
  await user.cluster.world.runFor(1_200_000);
  expect(problemsOf(user).map(({ code }) => code)).not.toContain('ScheduleOverdue');
  await user.cluster.world.runFor(180_000);
  const problem = problemsOf(user).find(({ code }) => code === 'ScheduleOverdue');
  expect(problem?.message).toMatch(/no run has succeeded yet, and job report-\d+ has not finished/);
  expect([await showStack(user.context), await ps(user)]).toEqual([1, expect.stringMatching(/report +overdue/)]);
  user.cluster.hangingImages.clear();
  const [, name] = /"berth delete job (\S+) -n shop"/.exec(problem?.action ?? '') ?? [];
  const path = `/apis/batch/v1/namespaces/shop/jobs/${name}`;
  await user.context.client.json({ method: 'DELETE', path, body: { propagationPolicy: 'Background' } });
  await user.cluster.world.runFor(120_000);
  expect([problemsOf(user), await showStack(user.context)]).toEqual([[], 0]);
});

test('a timeout ends a hanging run, and a schedule whose runs fail is overdue too', async () => {
  const user = await deployed({
    report: { image: 'report:1', 'x-berth-schedule': { cron: '*/10 * * * *', timeout: '1m' } },
  });
  user.cluster.hangingImages.add('report:1');
  await user.cluster.world.runFor(800_000);
  expect(problemsOf(user)).toMatchObject([{ code: 'JobFailed', message: expect.stringContaining('deadline') }]);
  await user.cluster.world.runFor(600_000);
  expect(problemsOf(user).map(({ code }) => code)).toEqual(['ScheduleOverdue', 'JobFailed']);
});

test('the times at which a schedule was stopped do not count as missed', async () => {
  const user = await deployed({ report: frequent('report:1') });
  await stopStack(user.context, [], waiting);
  await user.cluster.world.runFor(3_660_000);
  expect(problemsOf(user)).toEqual([]);
  await startStack(user.context, [], waiting);
  expect(problemsOf(user)).toEqual([]);
});
