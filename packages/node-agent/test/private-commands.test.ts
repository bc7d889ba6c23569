import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import { commandResolver } from '../src/pod-spec/private-commands.ts';
import { resolvingChecker } from '../src/probe/health-check.ts';

const pod = {
  metadata: {},
  spec: { containers: [{ name: 'db', envFrom: [{ secretRef: { name: 'db.variables-1' } }] }] },
};
const target = { pod: pod as Pod, container: 'db', containerId: '', address: '' };
const handler = { exec: { command: ['ping', '-p$(BERTH_VALUE_1_KEY)', '$(HOME) $$'] } };

function checked(data: object | undefined) {
  const echo = { check: async ({ exec }: Partial<typeof handler>) => ({ ok: false, message: `${exec?.command}` }) };
  return resolvingChecker(echo as never, commandResolver({ get: () => data && { data } } as never)).check(
    handler,
    target,
    1,
  );
}

test('a health check gets its private parts, and nothing else is expanded', async () => {
  const data = { BERTH_VALUE_1_KEY: btoa('$&key'), HOME: btoa('/') };
  expect(await checked(data)).toEqual({ ok: false, message: 'ping,-p$&key,$(HOME) $$' });
});

test('without the Secret, a check does not run and restarts nothing', async () => {
  expect(await checked(undefined)).toMatchObject({ isInconclusive: true });
});
