import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { Agent } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ProxySectionEntry, proxySection } from '@berth/api/ingress';
import { freePorts } from '@berth/testing';
import { connectTls, realWorld } from '@berth/world';
import { silentLog } from '../../../packages/node-agent/src/logging/log.ts';
import { NodeSections } from '../../../packages/node-agent/src/session/node-sections.ts';
import { ApiClient, adminIdentity } from '../../support/control-plane/running-server.ts';
import { ScriptedAgent } from '../../support/control-plane/scripted-agent.ts';
import { ProxyLab } from '../../support/node-agent/proxy-lab.ts';
import { hostOf, type TeamInput, type TeamObject, teamObjects, teamRequests } from './team-input.ts';
import { turnProbe } from './turn-probe.ts';

/** In milliseconds of CPU time: the longest turn of a main thread, and HAProxy's time for one request. */
export const goalsMs = { admission: 100, server: 100, agent: 100, request: 20 };
export type Costs = typeof goalsMs;

const networking = '/apis/networking.k8s.io/v1';
const gateways = '/apis/gateway.networking.k8s.io/v1/namespaces/team';
const collections: Readonly<Record<string, string>> = {
  Ingress: `${networking}/namespaces/team/ingresses`,
  HTTPRoute: `${gateways}/httproutes`,
  RouteMiddleware: '/apis/berth.dev/v1/namespaces/team/routemiddlewares',
  Secret: '/api/v1/namespaces/team/secrets',
};
const parents = [
  [`${networking}/ingressclasses`, { controller: 'berth.dev/ingress' }],
  [`${gateways}/gateways`, { gatewayClassName: 'berth', listeners: [{ name: 'http', port: 8080, protocol: 'HTTP' }] }],
] as const;
const bodyBytesMax = 3_000_000;
const others = `${networking}/namespaces/other/ingresses`;

interface Parts {
  child: ChildProcess;
  api: ApiClient;
  connect(): ScriptedAgent;
  lab: ProxyLab;
  gatewayPort: number;
}

/** A server in a child process, and in this process an agent's part of the ingress, with HAProxy on loopback. */
export class CostLab {
  readonly #parts: Parts;
  readonly #agentPeakMs = turnProbe();
  readonly #sections = new NodeSections({
    world: realWorld,
    log: silentLog,
    reports: { sectionApplied() {}, sectionReport() {} },
  });
  #agent: ScriptedAgent | undefined;
  #entries: ReadonlyMap<string, ProxySectionEntry> = new Map();
  #round = 0;

  static async open(stack: AsyncDisposableStack): Promise<CostLab> {
    const child = fork(new URL('./server-program.ts', import.meta.url));
    const exited = once(child, 'exit');
    stack.defer(async () => {
      if (child.connected) child.disconnect();
      await exited;
    });
    const [server] = await once(child, 'message');
    const api = new ApiClient(
      server.url,
      await adminIdentity(server.kubeconfigPath),
      stack.adopt(new Agent({ keepAlive: true, timeout: 2_000 }), (each) => each.destroy()),
    );
    const connect = () => stack.use(new ScriptedAgent(`127.0.0.1:${server.gatewayPort}`, 'n1', server.node));
    const [gatewayPort = 0] = await freePorts(1);
    const opened = new CostLab({ child, api, connect, gatewayPort, lab: stack.use(await ProxyLab.open()) });
    await api.until(`${networking}/ingressclasses/berth`, ({ status }) => status === 200);
    await api.until(`${gateways}/gateways`, ({ status }) => status === 200);
    await opened.#create('/api/v1/namespaces/team/services', 's0', { spec: { ports: [{ port: 80 }] } });
    for (const [path, spec] of parents) await opened.#create(path, 'team', { spec });
    await opened.#create(others, 'web', { spec: { rules: [{ host: 'other.test' }] } });
    return opened;
  }

  private constructor(parts: Parts) {
    this.#parts = parts;
    this.#sections.subscribe(proxySection, (entries) => {
      this.#entries = entries;
    });
  }

  /** Creates the objects until the API refuses one, measures, and deletes them. */
  async measure(input: TeamInput): Promise<Costs & { accepted: number }> {
    const { api } = this.#parts;
    let [accepted, admission] = [0, 0];
    await this.#serverPeakMs();
    for (const { content, kind, name } of teamObjects(input, this.#round)) {
      const path = collections[kind] ?? '';
      if (name === 'o0') {
        await this.#create(`${path}?dryRun=All`, name, content);
        admission = await this.#serverPeakMs();
      }
      if (!(await this.#create(path, name, content))) break;
      accepted += Number(name.startsWith('o'));
    }
    const served = accepted === 0 ? { agent: 0, request: 0 } : await this.#serve(input);
    for (const path of Object.values(collections)) await api.send(path, { method: 'DELETE' });
    await this.#settle();
    return { accepted, admission, server: await this.#serverPeakMs(), ...served };
  }

  async #serve(input: TeamInput): Promise<Pick<Costs, 'agent' | 'request'>> {
    const { api, gatewayPort, lab } = this.#parts;
    const isGateway = input.kind === 'HTTPRoute';
    const [path, spec] = parents[isGateway ? 1 : 0];
    // A new class or Gateway makes the server compile all objects at once, as after a restart.
    await api.send(`${path}/team`, { method: 'DELETE' });
    await this.#settle();
    this.#agentPeakMs();
    await this.#create(path, 'team', { spec });
    await this.#settle();
    const entries: Record<string, ProxySectionEntry> = {};
    for (const [key, entry] of this.#entries) {
      if (entry.kind !== 'binding') entries[key] = entry;
      if (entry.kind !== 'frontend') continue;
      const port = { 80: lab.httpPort, 443: lab.tlsPort }[entry.port] ?? gatewayPort;
      entries[`bind ${key}`] = { kind: 'binding', frontend: key, port };
    }
    await sleep(5);
    await lab.proxy.apply(entries);
    if (lab.report?.status?.state !== 'ready')
      throw new Error(`the proxy is not ready: ${JSON.stringify(lab.report?.status)}`);
    for (const fault of Object.values(lab.report.status.faults ?? {}).slice(0, 1))
      process.stdout.write(`  fault: ${fault.slice(0, 100)}\n`);
    await lab.proxy.measure();
    const agent = this.#agentPeakMs();
    return { agent, request: await this.#requestMs(input, isGateway ? gatewayPort : lab.httpPort) };
  }

  /** Each request counts with the least of three times, because the worker has other work too. */
  async #requestMs(input: TeamInput, port: number): Promise<number> {
    const { lab } = this.#parts;
    const tasks = `/proc/${(await lab.haproxy.worker()).pid}/task`;
    const cpuMs = () =>
      readdirSync(tasks).reduce(
        (sum, id) => sum + Number.parseInt(readFileSync(`${tasks}/${id}/schedstat`, 'utf8'), 10) / 1e6,
        0,
      );
    const servername = hostOf(input, 0, 0).replace('*', 'a');
    const createConnection = () =>
      connectTls({ host: '127.0.0.1', port: lab.tlsPort, servername, rejectUnauthorized: false });
    let peakMs = 0;
    for (const { path, ...options } of [...teamRequests(input), { path: '/', agent: undefined, createConnection }]) {
      const timesMs: number[] = [];
      while (timesMs.length < 3) {
        const beforeMs = cpuMs();
        // A refused request has a cost too.
        await lab.get(servername, path, { port, ...options }).catch(() => undefined);
        await sleep(2);
        timesMs.push(cpuMs() - beforeMs);
      }
      peakMs = Math.max(peakMs, Math.min(...timesMs));
    }
    return peakMs;
  }

  /** Changes the Ingress of another namespace, and waits until the agent has received that. */
  async #settle(): Promise<void> {
    const host = `round${++this.#round}.test`;
    const headers = { 'content-type': 'application/merge-patch+json' };
    await this.#parts.api.send(`${others}/web`, { method: 'PATCH', headers, body: { spec: { rules: [{ host }] } } });
    const endMs = performance.now() + 120_000;
    while (!this.#entries.has(`host frontend ingress 80 ${host}`)) {
      if (performance.now() > endMs) throw new Error("the other namespace's change did not reach the agent");
      this.#agent ??= this.#session();
      const { received } = this.#agent;
      const message = received.splice(0, received.findIndex(({ $case }) => $case === 'section') + 1).at(-1);
      if (message?.$case === 'section') this.#sections.set(message.value.name, message.value.content);
      await sleep(5);
    }
  }

  #session(): ScriptedAgent {
    const agent = this.#parts.connect();
    agent.hello({ features: { sections: [proxySection.name] } });
    agent.keepAlive();
    agent.onEnd(() => {
      this.#agent = undefined;
    });
    return agent;
  }

  async #create(path: string, name: string, content: TeamObject['content']): Promise<boolean> {
    if (JSON.stringify(content).length > bodyBytesMax) return false;
    const request = { method: 'POST', body: { ...content, metadata: { ...content.metadata, name } } };
    const send = () => this.#parts.api.send(path, request);
    // The server may just have closed an idle connection.
    const { body, status } = await send().catch(send);
    if (![201, 400, 413, 422].includes(status)) throw new Error(`${path} responded with ${status}: ${body.message}`);
    return status === 201;
  }

  async #serverPeakMs(): Promise<number> {
    this.#parts.child.send('peak');
    return (await once(this.#parts.child, 'message'))[0];
  }
}
