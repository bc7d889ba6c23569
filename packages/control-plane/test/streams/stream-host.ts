import { LocalNode } from '../../../../test/support/control-plane/local-node.ts';
import { addNode, admin, pod } from '../../../../test/support/registry/registry-fixture.ts';
import { openTlsServer, type TlsServer } from '../http/tls-server.ts';

export interface StreamHost extends AsyncDisposable {
  readonly server: TlsServer;
  readonly node: LocalNode;
}

/** A server over TLS with the pod `box` on a node that runs commands here. */
export async function openStreamHost(options: Parameters<typeof openTlsServer>[0] = {}): Promise<StreamHost> {
  const node = new LocalNode();
  const server = await openTlsServer({ openStream: node.openStream, ...options });
  const { registry, call } = server.server;
  await addNode(registry);
  const made = await registry.create('pods', 'default', pod('box'), admin);
  await registry.bind('default', 'box', made.metadata.uid, 'n1', admin);
  const running = {
    phase: 'Running',
    containerStatuses: [{ name: 'c', ready: true, restartCount: 0, image: 'a', imageID: '', state: { running: {} } }],
  };
  const type = { 'content-type': 'application/merge-patch+json' };
  const { code, text } = await call('PATCH', '/api/v1/namespaces/default/pods/box/status', { status: running }, type);
  if (code !== 200) throw new Error(text);
  return { server, node, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}
