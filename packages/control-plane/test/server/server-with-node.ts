import {
  ApiClient,
  freePorts,
  inMemory,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import { ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { joinCluster } from '../../src/join/join-client.ts';
import type { Server } from '../../src/server.ts';

interface ServerWithNode extends AsyncDisposable {
  readonly dataDir: string;
  readonly server: Server;
  readonly admin: ApiClient;
  readonly agent: ScriptedAgent;
}

/** A complete server over an in-memory store, with the scripted node `n1`, ready for pods in `default`. */
export async function startServerWithNode(): Promise<ServerWithNode> {
  await using starting = new AsyncDisposableStack();
  const { path: dataDir } = starting.use(await temporaryDirectory());
  const ports = await freePorts(3);
  const server = starting.use(await startTestServer({ name: 's1', dataDir, ports, openStore: inMemory().openStore }));
  await server.ready();
  const admin = await ApiClient.admin(server);
  await admin.until('/api/v1/namespaces/default/serviceaccounts/default', ({ status }) => status === 200);
  const agent = starting.use(await joinScriptedNode({ server, admin, ports }, 'n1'));
  await admin.until('/api/v1/nodes/n1', ({ status }) => status === 200);
  const started = starting.move();
  return { dataDir, server, admin, agent, [Symbol.asyncDispose]: () => started.disposeAsync() };
}

/** Joins with a new token and reports a node with capacity for pods. `ports` are the server's ports. */
export async function joinScriptedNode(
  {
    admin,
    ports,
    server,
  }: { readonly admin: ApiClient; readonly server: Pick<Server, 'url'>; readonly ports: readonly number[] },
  name: string,
): Promise<ScriptedAgent> {
  const { body } = await admin.send('/berth/v1/tokens', { method: 'POST', body: { role: 'agent' } });
  const identity = await joinCluster({ url: server.url, token: body.token, name });
  const agent = new ScriptedAgent(`127.0.0.1:${ports[1]}`, name, identity);
  const addresses = [{ type: 'InternalIP', address: '127.0.0.1' }];
  const capacity = { cpu: '4', memory: '8Gi', pods: '110' };
  agent.hello({}, { status: { capacity, allocatable: capacity, addresses } });
  agent.keepAlive();
  return agent;
}
