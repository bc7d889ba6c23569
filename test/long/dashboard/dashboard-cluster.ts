import { generateKeyPairSync } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { createServer, type RequestListener } from 'node:http';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { zoneLabel } from '@berth/api';
import { eventually } from '@berth/testing';
import { networkSection } from '@berth/wire';
import { realWorld } from '@berth/world';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll } from 'vitest';
import { loadKubeconfig } from '../../../packages/cli/src/client/kubeconfig.ts';
import { createToken } from '../../../packages/cli/src/client/token.ts';
import { ClientWithImages } from '../../../packages/cli/test/client-with-images.ts';
import { EmbeddedServers } from '../../../packages/cli/test/embedded-servers.ts';
import { stackCommands } from '../../../packages/cli/test/stack-commands.ts';
import { joinAt } from '../../../packages/node-agent/src/identity/join-cluster.ts';
import type { NodeIdentity } from '../../../packages/node-agent/src/identity/node-identity.ts';
import { silentLog } from '../../../packages/node-agent/src/logging/log.ts';
import { TunnelHandler } from '../../../packages/node-agent/src/tunnel/tunnel-handler.ts';
import { afterFailure } from '../../after-failure.ts';
import { closePages, keepPages, openBrowser, openPage } from '../../dashboard/support/dashboard-page.ts';
import { recordingTerminal } from '../../support/commands/recording-terminal.ts';
import { type HollowNode, type HollowNodeOptions, openHollowNode } from '../../support/node-agent/hollow-node.ts';

interface NodeSetup extends Pick<HollowNodeOptions, 'onMessage' | 'state'> {
  /** Besides the network table. */
  readonly sections?: readonly string[];
  /** Answers the requests that servers send to the agent's own pages. */
  readonly pages?: RequestListener;
  /** Connects to the pod with this UID, as a release does to check its host names. */
  readonly dialPod?: (uid: string) => Promise<Socket>;
}

/** Real servers on loopback, hollow nodes with real sessions, and a browser. */
export class DashboardCluster {
  /** Released after the last test, in reverse order. */
  readonly parts: AsyncDisposableStack = new AsyncDisposableStack();
  servers!: EmbeddedServers;
  browser!: Browser;
  /** An administrator at the first server. */
  admin!: ClientWithImages;
  readonly #urls = new Map<string, string>();
  #nodeCount = 0;

  /** Starts the servers before the first test of the file. */
  constructor([first, ...others]: readonly [string, ...string[]], browserFlags: () => readonly string[] = () => []) {
    beforeAll(async () => {
      this.servers = this.parts.use(await EmbeddedServers.open());
      await this.#startServer(first, []);
      this.admin = this.parts.use(
        new ClientWithImages(loadKubeconfig(join(this.servers.dataDir(first), 'admin.kubeconfig'))),
      );
      await eventually(() => this.admin.json({ path: '/apis/storage.k8s.io/v1/storageclasses/standard' }));
      for (const name of others) {
        const { token } = await createToken(this.admin, { role: 'server' });
        await this.#startServer(name, ['--join', this.urlOf(first), '--token', token]);
      }
      this.browser = this.parts.use(await openBrowser(['--no-proxy-server', ...browserFlags()]));
    });
    afterEach(() => closePages(this.browser));
    afterAll(() => this.parts.disposeAsync());
    afterFailure(() => keepPages(this.browser));
  }

  /** By default of the first server. */
  urlOf(server?: string): string {
    return (server === undefined ? this.#urls.values().next().value : this.#urls.get(server)) ?? '';
  }

  post<T>(path: string, body?: object): Promise<T> {
    return this.admin.json<T>({ method: 'POST', path, body });
  }

  /** Signs a new browser in with a link, and opens a route such as `#/map`. */
  async open(route: string, url: string = this.urlOf()): Promise<Page> {
    const { page } = await openPage(this.browser, {});
    page.context().setDefaultTimeout(90_000);
    const { code } = await this.post<{ readonly code: string }>('/berth/v1/session/links');
    await page.goto(`${url}/dashboard/#enter=${code}`);
    await page.getByRole('navigation', { name: 'Views' }).waitFor();
    await page.goto(`${url}/dashboard/${route}`);
    return page;
  }

  /** The node is in a zone of its own name. */
  async addNode(nodeName: string, setup: NodeSetup = {}): Promise<HollowNode> {
    const { onMessage, sections = [], state } = setup;
    const { token } = await createToken(this.admin, { role: 'agent' });
    const key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' });
    const labels = { 'kubernetes.io/hostname': nodeName, 'kubernetes.io/os': 'linux', [zoneLabel]: nodeName };
    this.#nodeCount += 1;
    const address = `127.0.1.${this.#nodeCount}`;
    const identity = await joinAt(this.urlOf(), { nodeName, token, privateKey: String(key) });
    const tunnels = tunnelsOf(setup, identity);
    const node = await openHollowNode({
      ...(state && { state }),
      identity,
      onMessage(payload) {
        if (payload.$case === 'openTunnel') tunnels.open(payload.value);
        onMessage?.(payload);
      },
      capacity: { cpu: '8', memory: '32Gi', pods: '110' },
      network: { metadata: { labels }, address, sections: [networkSection.name, ...sections], reports: {} },
      onRemoved: () => undefined,
    });
    return this.parts.use(node);
  }

  /** Runs `berth stack deploy --no-wait`. */
  async deploy(stack: string, compose: object): Promise<void> {
    const file = async (name: string, content: string): Promise<string> => {
      await writeFile(join(this.servers.directory, name), content);
      return join(this.servers.directory, name);
    };
    const context = { client: this.admin, terminal: recordingTerminal(), world: realWorld };
    // A hollow node takes no snapshots.
    const text = JSON.stringify({ 'x-berth-snapshots': false, ...compose });
    await stackCommands({ file }, context).deployed(stack, text, { wait: false });
  }

  async #startServer(name: string, flags: readonly string[]): Promise<void> {
    const server = await this.servers.start(name, flags);
    await server.ready();
    this.#urls.set(name, server.url);
  }
}

/** A request for logs or a command fails, because the node has no engine. */
function tunnelsOf({ dialPod, pages }: NodeSetup, identity: NodeIdentity): TunnelHandler {
  type Source = ConstructorParameters<typeof TunnelHandler>[0];
  const source: Partial<Source> = {
    pages: createServer(pages ?? ((_, response) => response.writeHead(404).end())),
    network: (uid) => dialPod && { containerId: uid, pid: 0 },
    ...(dialPod && { dialer: { dial: ({ containerId }) => dialPod(containerId) } }),
    identity: () => identity,
    find: () => undefined,
    world: realWorld,
    log: silentLog,
  };
  return new TunnelHandler(source as Source);
}
