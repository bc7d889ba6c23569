import { ApiError } from '@berth/api';
import { memoryStore } from '@berth/store';
import { fastify } from 'fastify';
import { expect, test } from 'vitest';
import { StoredIdentities } from '../../src/authn/identity-cache.ts';
import { identityRegistrar } from '../../src/authn/identity-registrar.ts';
import type { CaRotation } from '../../src/pki/ca-rotation.ts';
import type { Identity } from '../../src/pki/identity.ts';
import { caRoutes } from '../../src/rest/ca-routes.ts';
import { shiftedWorld } from './shifted-world.ts';

const hourMs = 3_600_000;

test('the old CA is not retired while a node, an administrator or a user still depends on it', async () => {
  await using open = new AsyncDisposableStack();
  const world = shiftedWorld();
  const store = open.use(memoryStore(world));
  const enter = async (kind: Identity['kind'], name: string, issuer: string, lifeMs = hourMs): Promise<void> =>
    identityRegistrar(store, world, () => issuer).enter(
      { kind, name },
      `key-of-${name}`,
      world.clock.wallMs() + lifeMs,
    );
  await enter('admin', 'ada', 'old');
  await enter('admin', 'berth-admin@s1', 'old');
  await enter('user', 'jane', 'old');
  await enter('user', 'joe', 'new');
  await enter('user', 'jim', 'old', -1);
  const identityCache = open.use(new StoredIdentities({ store, world }));
  await expect.poll(() => identityCache.names('user').length).toBe(3);

  let hasEnded = false;
  const rotation: Pick<CaRotation, 'status' | 'end'> = {
    status: async () => ({ phase: 'overlapping', former: 'old', next: 'new', startedMs: 0, waitingFor: [] }),
    end: async () => {
      hasEnded = true;
    },
  };
  const app = fastify();
  open.defer(() => app.close());
  app.setErrorHandler((error, _request, reply) =>
    error instanceof ApiError ? reply.code(error.code).send(error.status) : reply.code(500).send(String(error)),
  );
  caRoutes(app, {
    rotation: rotation as CaRotation,
    trust: { next: undefined },
    identityCache,
    nodes: () => ['n1'],
    hasPods: () => false,
    wallMs: world.clock.wallMs,
  });

  const status = await app.inject('/berth/v1/authority');
  expect(status.json().dependents).toEqual({ nodes: ['n1'], administrators: ['ada'], users: ['jane'] });
  const rejected = await app.inject({ method: 'POST', url: '/berth/v1/authority/end' });
  expect([rejected.statusCode, rejected.json().message]).toEqual([
    409,
    'these clients still use the old CA and would lose access: node n1, administrator ada, user jane',
  ]);
  expect(hasEnded).toBe(false);
  expect((await app.inject({ method: 'POST', url: '/berth/v1/authority/end?abandon=true' })).statusCode).toBe(200);
  expect(hasEnded).toBe(true);
});
