import type { ImageInspection, Secret } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';
import { neededLogins } from '../src/planning/needed-logins.ts';
import { plannedLogins } from '../src/planning/registry-auth.ts';

interface Situation {
  readonly policy?: string;
  readonly stored?: Secret | undefined;
  readonly isDeployed?: boolean;
  readonly wasPulled?: boolean;
}

/** The registry serves `open` to all and `closed` with a login, and has no other image. */
async function planned(name: string, { isDeployed, policy = 'missing', stored, wasPulled = false }: Situation = {}) {
  const { stack } = convert(`services: {web: {image: "r.test/${name}:1", pull_policy: ${policy}}}`);
  const json = async ({ path }: { readonly path: string }) =>
    (path.includes('/secrets/') && stored) || Promise.reject(new ApiFailure(404, 'NotFound', ''));
  const context = { client: { json }, namespace: 'shop', stack: 'shop' } as never;
  let questions = 0;
  const program = {
    logins: async () => [['r.test', { auth: btoa('ann:password') }] as const],
    async inspectImage(_node: string, { pullSecrets }: ImageInspection) {
      questions++;
      if (name === 'open' || (name === 'closed' && pullSecrets.length > 0)) return { id: '', digests: [], volumes: [] };
      throw new Error('denied');
    },
  };
  const nodes = [{ name: 'n1', address: '', ready: true, schedulable: true }];
  const options = { program, nodes, registryAuth: true };
  const live = new Map(
    stack.services.flatMap(({ workload }) => (isDeployed ? [['web', { workload, pods: [], allPods: [] }]] : [])),
  );
  const facts = { live, references: new Map() };
  const offered = await plannedLogins(context, { ...options, ...facts, read: stack });
  const inspections = { unreachableNodes: new Set<string>(), wasPulled: () => wasPulled };
  const auth = await neededLogins(context, offered, { ...facts, options, inspections, otherSecrets: [] });
  return { secret: auth?.secret, questions };
}

test.each([
  ['closed', {}, true],
  ['closed', { policy: 'never' }, false],
  ['open', {}, false],
  ['open', { wasPulled: true }, false],
  ['local', {}, false],
  ['unlisted', { wasPulled: true }, true],
])('the image %s with %o needs a login: %s', async (name, situation, isStored) => {
  expect((await planned(name, situation)).secret !== undefined).toBe(isStored);
});

test('an unchanged deploy asks no registry', async () => {
  const { secret } = await planned('closed');
  expect(await planned('closed', { stored: secret, isDeployed: true })).toEqual({ secret, questions: 0 });
  expect(await planned('open', { isDeployed: true })).toEqual({ secret: undefined, questions: 0 });
});

test('a login of 0.6.0 goes if the image is public, and stays while the registry refuses both ways', async () => {
  const { secret } = await planned('closed');
  const earlier = { stored: secret && { ...secret, metadata: { name: secret.metadata.name ?? '' } }, isDeployed: true };
  expect((await planned('open', earlier)).secret).toBeUndefined();
  expect((await planned('down', earlier)).secret?.data).toEqual(secret?.data);
});
