import { afterAll, beforeAll, expect, test } from 'vitest';
import { openServer, type ServerFixture } from './server-fixture.ts';

let server: ServerFixture;
beforeAll(async () => {
  server = await openServer();
});
afterAll(() => server[Symbol.asyncDispose]());

const keywords = ['proxy', 'watch', 'namespaces', 'status', 'finalize', 'exec', 'attach', 'log', 'scale', 'plans'];

test.each(keywords)('%s works as the name of a namespace and of an object', async (name) => {
  const expectCode = async (code: number, method: 'GET' | 'POST' | 'PUT' | 'DELETE', path: string, body?: object) =>
    expect((await server.call(method, path, body)).code, `${method} ${path}`).toBe(code);
  for (const [root, collection] of [
    ['/api/v1', 'namespaces'],
    ['/api/v1', 'nodes'],
    ['/api/v1', `namespaces/${name}/configmaps`],
    ['/apis/rbac.authorization.k8s.io/v1', 'clusterroles'],
    ['/apis/rbac.authorization.k8s.io/v1', `namespaces/${name}/roles`],
  ]) {
    const path = `${root}/${collection}/${name}`;
    await expectCode(201, 'POST', `${root}/${collection}`, { metadata: { name } });
    await expectCode(200, 'GET', `${root}/${collection}`);
    await expectCode(200, 'PUT', path, (await server.call('GET', path)).json);
    // An invalid revision shows that the request has reached the watch, and leaves no stream open.
    const { json } = await server.call('GET', `${root}/watch/${collection}/${name}?resourceVersion=x`);
    expect(json.message, path).toMatch(/resource ?version/i);
    if (collection !== 'namespaces') await expectCode(200, 'DELETE', path);
  }
});
