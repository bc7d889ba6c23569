import { resources } from '@berth/api';
import type { HealthResponse } from '@berth/api/health';
import Fastify from 'fastify';
import { expect, test } from 'vitest';
import { clusterHealthRoutes } from '../../src/health/cluster-health-routes.ts';
import { setState } from '../../src/http/request-state.ts';

test.each([true, false])('the health has the last line of a migration if the user may read logs: %s', async (may) => {
  const status = { phase: 'Failed', message: 'migrate: failed', lastLine: 'no such table' };
  const release = { metadata: { name: 'shop.1', namespace: 'shop' }, spec: { stack: 'shop', sequence: 1 }, status };
  await using app = Fastify();
  app.addHook('onRequest', async (request) => setState(request, { requester: { user: 'ann', groups: [] } } as never));
  clusterHealthRoutes(app, {
    cache: {
      revision: 1,
      of: (kind: object) => ({ list: () => (kind === resources.stackReleases ? [release] : []) }),
    } as never,
    monitor: { check: async () => ({ servers: [], problems: [] }) },
    traffic: () => [],
    authorize: async (_user, { resource }) => ({ allowed: may || resource?.subresource !== 'log' }),
    clock: { wallMs: () => 0 },
    clusterId: 'c',
    serverName: 's',
  });
  const { problems }: HealthResponse = (await app.inject('/berth/v1/health')).json();
  expect(problems.map(({ message }) => message.includes('no such table'))).toEqual([may]);
});
