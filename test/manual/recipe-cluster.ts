import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestOptions } from 'node:http';
import { connect, createServer as createListener } from 'node:net';
import { dirname } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import type { ApiObject, Pod, Service } from '@berth/api';
import { connectTls, messageOf, realWorld } from '@berth/world';
import { decodeAccess } from '../../packages/cli/src/client/access-value.ts';
import { createToken } from '../../packages/cli/src/client/token.ts';
import { stackCommand } from '../../packages/cli/src/commands/stack-command.ts';
import { ClientWithImages } from '../../packages/cli/test/client-with-images.ts';
import {
  type ClusterFixture,
  emptyCommand,
  openCluster,
  recordingTerminal,
} from '../../packages/cli/test/cluster-fixture.ts';
import { routeTable } from '../../packages/controllers/src/routes/table/route-compiler.ts';
import { RouteCluster } from '../../packages/controllers/test/routes/route-cluster.ts';
import { joinAt } from '../../packages/node-agent/src/identity/join-cluster.ts';
import { silentLog } from '../../packages/node-agent/src/logging/log.ts';
import { TunnelHandler } from '../../packages/node-agent/src/tunnel/tunnel-handler.ts';
import { objectOf, ScriptedAgent } from '../support/control-plane/scripted-agent.ts';
import { readyStatus } from '../support/node-agent/hollow-node.ts';
import { type Entries, echoing, endpoints, ProxyLab, type Reply } from '../support/node-agent/proxy-lab.ts';

const main = fileURLToPath(new URL('../../packages/cli/src/main.ts', import.meta.url));
const routedKinds = {
  Service: '/api/v1/services',
  Secret: '/api/v1/secrets',
  Entrance: '/apis/berth.dev/v1/entrances',
  RouteMiddleware: '/apis/berth.dev/v1/routemiddlewares',
  Ingress: '/apis/networking.k8s.io/v1/ingresses',
};

export interface Result {
  readonly code: number;
  readonly output: string;
}

/**
 * A server, HAProxy, and a node without containers. A web service answers with an `Echo` whose name is
 * `NAMESPACE/SERVICE`, and any port but 80 with the name of its pod. The node has no address, so a deploy requests no host.
 */
export class RecipeCluster implements AsyncDisposable {
  readonly #stack = new AsyncDisposableStack();
  readonly #lab: ProxyLab;
  readonly fixture: ClusterFixture;
  readonly directory: string;

  static async open(): Promise<RecipeCluster> {
    const cluster = new RecipeCluster(await openCluster(), await ProxyLab.open());
    await cluster.#joinNode();
    return cluster;
  }

  private constructor(fixture: ClusterFixture, lab: ProxyLab) {
    this.fixture = this.#stack.use(fixture);
    this.#lab = this.#stack.use(lab);
    this.directory = dirname(fixture.dataDir);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }

  /** Starts a line in a shell. Without `access`, the user is the administrator. */
  start(line: string, access?: string): ChildProcessWithoutNullStreams {
    const { directory: cwd, fixture } = this;
    const env = { PATH: process.env['PATH'], HOME: cwd, KUBECONFIG: fixture.kubeconfig, BERTH_ACCESS: access };
    return spawn('sh', ['-c', line.replace(/^berth/, 'exec "$0" "$1"'), process.execPath, main], { cwd, env });
  }

  async shell(line: string, access?: string, input = ''): Promise<Result & { readonly out: string }> {
    const child = this.start(line, access);
    // A command that reads nothing may have exited already.
    child.stdin.on('error', () => undefined).end(input);
    const [out, errors, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
    return { code, out, output: out + errors };
  }

  /** Runs a line of `berth stack` in this process, whose client answers for the node's images. */
  async stack(line: string, access: string): Promise<Result> {
    const [command, terminal] = [emptyCommand('stack'), recordingTerminal()];
    using client = new ClientWithImages(decodeAccess(access));
    // Each deploy would otherwise wait five seconds for the address of a proxy.
    const timers = { ...realWorld.timers, sleep: (ms: number) => realWorld.timers.sleep(ms / 5) };
    let code = 1;
    stackCommand(command, {
      terminal,
      world: { ...realWorld, timers },
      async withClient(work) {
        code = await work(client);
      },
    });
    await command
      .parseAsync(line.split(' ').slice(2), { from: 'user' })
      .catch((error) => terminal.error(messageOf(error)));
    return { code, output: Object.values(terminal.take()).flat().join('\n') };
  }

  /** Gives the stored routes to HAProxy, with the ACME challenge `token`. */
  async serve(): Promise<void> {
    const [routes, lab] = [new RouteCluster(), this.#lab];
    const entries: Entries = {};
    routes.add('ConfigMap', 'kube-system/berth-acme-challenges', {
      data: { token: '{"keyAuthorization":"token.key"}' },
    });
    for (const [kind, path] of Object.entries(routedKinds))
      for (const object of (await this.fixture.client.json<{ items: ApiObject[] }>({ path })).items) {
        const { annotations, labels, name = '', namespace = '' } = object.metadata;
        routes.add(kind, namespace ? `${namespace}/${name}` : name, { ...object, metadata: { annotations, labels } });
        if (kind !== 'Service' || !name.endsWith('-ingress')) continue;
        const service = (object as Service).spec.selector?.['berth.dev/service'];
        const port = await lab.listen(createServer(echoing(`${namespace}/${service}`)));
        entries[`endpoints-${namespace}-${name}`] = {
          ...endpoints(name, [port]),
          service: { namespace, name, port: 80 },
        };
      }
    for (const [key, entry] of Object.entries(routeTable(routes))) {
      entries[key] = entry;
      if (entry.kind !== 'frontend') continue;
      const port = entry.protocol === 'http' ? lab.httpPort : lab.tlsPort;
      entries[`bind ${key}`] = { kind: 'binding', frontend: key, port };
    }
    await lab.proxy.apply(entries);
  }

  /** For HTTPS, the reply has the subject of the certificate. */
  async visit(url: string, options: RequestOptions = {}): Promise<Reply & { readonly subject?: unknown }> {
    const { hostname: servername, pathname, protocol } = new URL(url);
    if (protocol === 'http:') return await this.#lab.get(servername, pathname, options);
    const plain = connect({ host: '127.0.0.1', port: this.#lab.tlsPort, localAddress: options.localAddress });
    const socket = connectTls({ socket: plain, servername, rejectUnauthorized: false });
    await once(socket, 'secureConnect');
    const subject = socket.getPeerCertificate().subject.CN;
    const reply = await this.#lab.get(servername, pathname, {
      ...options,
      agent: undefined,
      createConnection: () => socket,
    });
    return { ...reply, subject };
  }

  async #joinNode(): Promise<void> {
    const { client, gatewayAddress, server } = this.fixture;
    const key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' });
    const { token } = await createToken(client, { role: 'agent' });
    const identity = await joinAt(server.url, { nodeName: 'n1', token, privateKey: String(key) });
    const agent = this.#stack.use(new ScriptedAgent(gatewayAddress, 'n1', identity));
    const names = new Map<string, string>();
    const dial = async ({ containerId: uid }: { readonly containerId: string }, port: number) => {
      const answer = `${names.get(uid)}:${port}`;
      const program = port === 80 ? createServer(echoing(answer)) : createListener((socket) => socket.end(answer));
      const socket = connect({ host: '127.0.0.1', port: await this.#lab.listen(program), allowHalfOpen: true });
      await once(socket, 'connect');
      return socket;
    };
    const tunnels = new TunnelHandler({
      dialer: { dial },
      network: (containerId: string) => ({ containerId }),
      identity: () => identity,
      find: () => undefined,
      world: realWorld,
      log: silentLog,
    } as never);
    const run = ({ metadata: { deletionTimestamp, name = '', namespace = '', uid = '' }, spec }: Pod): void => {
      const pod = { name, namespace, uid };
      if (deletionTimestamp) agent.send({ $case: 'podStatus', value: { ...pod, status: Buffer.alloc(0), gone: true } });
      else if (!names.has(uid))
        agent.podStatus(pod, readyStatus(spec, `192.0.2.${names.size + 2}`, '2026-01-01T00:00:00Z'));
      names.set(uid, name);
    };
    const capacity = { cpu: '8', memory: '8Gi', pods: '100' };
    agent.hello({}, { status: { capacity, allocatable: capacity } });
    agent.keepAlive();
    await agent.next('welcome');
    this.#stack.use(
      realWorld.timers.every(10, () => {
        for (const { $case, value } of agent.received.splice(0)) {
          if ($case === 'pod') run(objectOf<Pod>(value.pod));
          if ($case === 'openTunnel') tunnels.open(value);
        }
      }),
    );
  }
}
