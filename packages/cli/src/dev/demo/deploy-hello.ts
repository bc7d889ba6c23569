import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import type { Deployment, Node } from '@berth/api';
import { proxyStatusOf } from '@berth/api/ingress';
import type { World } from '@berth/world';
import { type ApiClient, ApiFailure } from '../../client/api-client.ts';
import { waitFor } from '../../machine/waiting.ts';
import type { Steps } from '../../terminal/steps.ts';
import { type ClusterPlan, nodesOf } from '../cluster-plan.ts';
import type { Fleet } from '../fleet.ts';
import { ensureImage } from '../host-engine.ts';
import { inLimitedParallel } from '../limited-parallel.ts';
import { helloDeploymentPath, helloImage, helloManifests, helloNodePort } from './hello-manifests.ts';
import { demoFile, nodeImageFiles } from './node-image.ts';

const answerTimeoutMs = 120_000;
/** After this time, the demo is shown at its node port. */
const ingressTimeoutMs = 20_000;

export interface DemoOptions {
  /** The URL at which the demo must respond. */
  readonly url: string;
  readonly client: Pick<ApiClient, 'json'>;
  readonly signal: AbortSignal;
  readonly steps: Steps;
  readonly world: World;
}

const loadsAtATime = 2;

/** Builds the image in every engine that lacks it, so that no registry is needed. */
export async function buildHelloImage(fleet: Fleet, steps: Steps): Promise<void> {
  await steps.run(`demo image ${helloImage} from local files`, () =>
    inLimitedParallel(loadsAtATime, fleet.engines(), ensureHelloImage),
  );
}

export function ensureHelloImage(socketPath: string): Promise<void> {
  return ensureImage(socketPath, {
    reference: helloImage,
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    entrypoint: ['/bin/node', '/app/server.cjs'],
    purpose: 'demo',
    config: { User: '65534', ExposedPorts: { '8080/tcp': {} } },
    files: () => nodeImageFiles({ 'server.cjs': demoFile('hello-server.cjs'), 'page.html': demoFile('page.html') }),
  });
}

export function helloUrl(plan: ClusterPlan): string {
  const [node] = nodesOf(plan);
  return `http://${node?.address ?? '127.0.0.1'}:${helloNodePort}/`;
}

/** Deploys the demo, whose image must already be built, and waits until it responds. */
export async function deployHello({ client, signal, steps, url, world }: DemoOptions): Promise<void> {
  await steps.run('demo application responds', async () => {
    for (const { path, object } of helloManifests) {
      await client.json({ method: 'POST', path, body: object }).catch((error: unknown) => {
        if (!(error instanceof ApiFailure) || error.reason !== 'AlreadyExists') throw error;
      });
    }
    await waitFor(world, { what: `${url} responds`, timeoutMs: answerTimeoutMs, signal }, async () => {
      // Until a new node has programmed its rules, the demo of another local cluster may respond at its address.
      await expectReadyReplica(client);
      return (await get(url)).status === 200 ? true : undefined;
    });
  });
}

async function expectReadyReplica(client: DemoOptions['client']): Promise<void> {
  const { status } = await client.json<Deployment>({ path: helloDeploymentPath });
  if ((status?.readyReplicas ?? 0) === 0) throw new Error('none of its pods is ready');
}

/** The URL of the demo's Ingress. Falls back to `url` if haproxy is missing or another program has port 80. */
export function helloIngressUrl({ client, signal, steps, url, world }: DemoOptions): Promise<string> {
  const ingressUrl = `http://${new URL(url).hostname}/`;
  const chooseUrl = async (): Promise<string | undefined> => {
    const response = await get(`${ingressUrl}whoami`).catch(() => undefined);
    if (response?.body.includes('"pod":"hello-') === true) return ingressUrl;
    // The proxy responds with 503 until it has the endpoints.
    if (response !== undefined) return response.status === 503 ? undefined : url;
    const { items } = await client.json<{ items: readonly Node[] }>({ path: '/api/v1/nodes' });
    return items.some((node) => proxyStatusOf(node)?.state === 'failed') ? url : undefined;
  };
  return steps.run('ingress for the demo', () =>
    waitFor(world, { what: `${ingressUrl} responds`, timeoutMs: ingressTimeoutMs, signal }, chooseUrl).catch(() => {
      signal.throwIfAborted();
      return url;
    }),
  );
}

function get(url: string): Promise<{ readonly status: number | undefined; readonly body: string }> {
  return new Promise((resolve, reject) => {
    const asked = request(url, { timeout: 1_000, agent: false }, (response) => {
      text(response).then((body) => resolve({ status: response.statusCode, body }), reject);
    });
    asked.on('timeout', () => asked.destroy(new Error('no response')));
    asked.on('error', reject);
    asked.end();
  });
}
