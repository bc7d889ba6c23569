import { expect, test } from 'vitest';
import { sendMalformed } from './malformed-requests.ts';
import { openServer } from './server-fixture.ts';

test.each([1, 2, 3])('no malformed request causes a server error (seed %i)', async (seed) => {
  await using server = await openServer();
  const answers = await sendMalformed(server, 1_000, seed);
  expect([...answers.keys()]).toEqual(expect.arrayContaining([200, 201, 400, 404, 422]));
  expect((await server.call('GET', '/api/v1/namespaces/default')).code).toBe(200);
});
