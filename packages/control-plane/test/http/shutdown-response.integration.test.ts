import { realWorld } from '@berth/world';
import { expect, onTestFinished, test } from 'vitest';
import { listeningApp } from '../../src/rest/listening-app.ts';
import { type ApiServerOptions, defaultLimits } from '../../src/rest/server-options.ts';

test('a request during the shutdown gets a Status that tells the client to try again', async () => {
  const app = listeningApp({ world: realWorld } as ApiServerOptions, defaultLimits);
  const [closing, answered] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  app.get('/version', async () => ({}));
  app.addHook('preClose', async () => {
    closing.resolve();
    await answered.promise;
  });
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  const closed = app.close();
  onTestFinished(async () => {
    answered.resolve();
    await closed;
  });
  await closing.promise;

  const response = await fetch(`${url}/version`);
  expect([response.status, response.headers.get('retry-after')]).toEqual([503, '1']);
  expect(await response.json()).toMatchObject({ kind: 'Status', reason: 'ServiceUnavailable' });
});
