import { once } from 'node:events';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { addNode, admin, pod } from '../../../../test/support/registry/registry-fixture.ts';
import { openTlsServer } from '../http/tls-server.ts';

const namespace = '/api/v1/namespaces/default';

test('a watch over WebSocket sends one text message per event until the client disconnects', async () => {
  await using host = await openTlsServer();
  const { address, ca, server } = host;
  const socket = new WebSocket(`wss://127.0.0.1:${address.port}${namespace}/configmaps?watch=true`, {
    ca,
    ...host.admin,
  });
  const types: string[] = [];
  const second = new Promise<void>((resolve) =>
    socket.on('message', (data, isBinary) => {
      const { type, object } = JSON.parse(String(data));
      types.push(`${isBinary ? 'binary' : 'text'} ${type} ${object.metadata.name}`);
      if (types.length === 2) resolve();
    }),
  );
  await once(socket, 'open');
  await server.call('POST', `${namespace}/configmaps`, { metadata: { name: 'a' } });
  await server.call('DELETE', `${namespace}/configmaps/a`);
  await second;
  expect(types).toEqual(['text ADDED a', 'text DELETED a']);
  socket.close();
  const [code] = await once(socket, 'close');
  expect(code).toBe(1005);
});

test('a log over WebSocket sends its bytes as messages', async () => {
  await using host = await openTlsServer({
    openTunnel: async () =>
      (async function* () {
        yield Buffer.from('one\n');
        yield Buffer.from('two\n');
      })(),
  });
  const { address, ca, server } = host;
  await addNode(server.registry);
  const made = await server.registry.create('pods', 'default', pod('web'), admin);
  await server.registry.bind('default', 'web', made.metadata.uid, 'n1', admin);
  const url = `wss://127.0.0.1:${address.port}${namespace}/pods/web/log`;
  const socket = new WebSocket(url, ['binary.k8s.io'], { ca, ...host.admin });
  let log = '';
  socket.on('message', (data, isBinary) => {
    log += isBinary ? String(data) : 'text?';
  });
  await once(socket, 'close');
  expect([socket.protocol, log]).toEqual(['binary.k8s.io', 'one\ntwo\n']);
});
