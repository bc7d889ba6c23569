// What the stack's page and `berth stack history` say after a failed release.
import {
  liveServices,
  releaseFailure,
  releaseObjects,
  rollbackTargets,
  servingRelease,
  stackReleases,
} from '@berth/stack';
import { expect, test } from 'vitest';
import { showHistory } from '../../packages/cli/src/stack/stack-history.ts';
import { stackCondition } from '../../packages/dashboard/src/page/model/stack-condition.ts';
import { StackUser } from './stack-user.ts';

const site = (image: string, update: object = {}) => ({
  services: {
    web: { image, restart: 'always', expose: [80], deploy: { update_config: { order: 'stop-first', ...update } } },
  },
});

async function pageOf({ context }: StackUser) {
  const [releases, live, operations = []] = await Promise.all([
    stackReleases(context),
    liveServices(context),
    releaseObjects(context),
  ]);
  return {
    serving: servingRelease(releases, live)?.number,
    targets: rollbackTargets(releases, live).map(({ number }) => number),
    failures: releases.map((each) => releaseFailure(each, operations)),
    ...stackCondition({ ...context, live, operations, routes: [] }, [], context.world.clock.wallMs()),
  };
}

test('after an automatic rollback, the earlier release runs, and the failed one has its cause', async () => {
  const user = await StackUser.open();
  await user.deploy(site('web:1'));
  expect(await pageOf(user)).toMatchObject({ serving: 1, targets: [], title: 'The stack works', causes: [] });
  await user.deploy(site('web:2-crash', { failure_action: 'rollback' }));
  expect(await pageOf(user)).toMatchObject({
    serving: 1,
    targets: [1],
    failures: [
      undefined,
      expect.stringMatching(/^web: 0\/1 ready; .*has restarted 2 times.*Berth has rolled it back$/),
    ],
    title: 'The stack works, with warnings',
    causes: [{ subject: 'Release 2', container: { container: 'web' } }],
  });
  user.reset();
  await showHistory(user.context, {});
  expect(user.output).toMatch(/Release 2 has failed: web: .*\nRelease 1 is running\./);
});

test('a failed release that stays leaves its service down, with the failing container and a next step', async () => {
  const user = await StackUser.open();
  await user.deploy(site('web:1'));
  await user.deploy(site('web:2-crash', { failure_action: 'pause' }));
  const { causes, ...page } = await pageOf(user);
  expect(page).toMatchObject({ serving: undefined, targets: [1], health: 'bad', title: 'web is down' });
  expect(causes[0]).toMatchObject({
    subject: 'Service web',
    messages: ['0/1 ready'],
    container: { container: 'web' },
    steps: [expect.stringContaining('berth stack logs shop web')],
  });
});
