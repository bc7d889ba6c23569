import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { defaultLimits } from '../../packages/control-plane/src/rest/server-options.ts';
import { joinScriptedNode } from '../../packages/control-plane/test/server/server-with-node.ts';
import type { TurnReport } from '../../packages/control-plane/test/server/turn-meter.ts';
import { ApiClient, freePorts, temporaryDirectory } from '../support/control-plane/running-server.ts';
import { issueIdentity } from '../support/control-plane/team-cluster.ts';
import { root } from '../system/support/command.ts';
import type { Flood } from './flooding-client.ts';

const requests = 10 * defaultLimits.requestSeats;
const meter = new URL('../../packages/control-plane/test/server/turn-meter.ts', import.meta.url).href;
/**
 * An agent disconnects from a server that is silent for 1.2 s. The scripted agent does not, so the server's longest
 * event loop turn is measured instead.
 */
const turnMsMax = 1_000;
const configMaps = '/api/v1/namespaces/default/configmaps';

test.each([
  { mode: 'hold', path: '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', rejections: 1_000 },
  { mode: 'send', path: configMaps, rejections: 2 * requests },
] as const)(
  'while one user floods a server with ten times its request limit ($mode), an administrator writes and the node stays ready',
  async ({ mode, path, rejections }) => {
    await using stack = new AsyncDisposableStack();
    const { path: dataDir } = stack.use(await temporaryDirectory());
    const ports = await freePorts(3);
    const [api = '', gateway = '', peer = ''] = ports.map((port) => `127.0.0.1:${port}`);
    const flags = ['--name', 's1', '--data-dir', dataDir, '--log-level', 'warn', '--listen', api];
    const child = spawn(`${root}berth`, ['server', ...flags, '--gateway-listen', gateway, '--peer-listen', peer], {
      stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
      env: { ...process.env, NODE_OPTIONS: `--import ${meter}` },
    });
    const exited = once(child, 'exit');
    stack.defer(async () => {
      child.kill('SIGKILL');
      await exited;
    });
    await once(child.stdout as NonNullable<typeof child.stdout>, 'data');
    const server = { url: `https://${api}`, kubeconfigPath: `${dataDir}/admin.kubeconfig` };
    const admin = await ApiClient.admin(server);
    await admin.until('/apis/rbac.authorization.k8s.io/v1/clusterroles/view', ({ body }) =>
      JSON.stringify(body).includes('"pods"'),
    );
    await admin.until('/api/v1/namespaces/default', ({ status }) => status === 200);
    const create = async (at: string, body: object) => (await admin.send(at, { method: 'POST', body })).status;
    await create('/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings', {
      metadata: { name: 'mallory' },
      roleRef: { kind: 'ClusterRole', name: 'view' },
      subjects: [{ kind: 'User', name: 'mallory' }],
    });
    await create(configMaps, { metadata: { name: 'large' }, data: { text: 'x'.repeat(100_000) } });
    stack.use(await joinScriptedNode({ server, admin, ports }, 'n1'));
    const ready = await admin.until(
      '/api/v1/nodes/n1',
      ({ body }) => body.status?.conditions?.some(({ status, type }) => type === 'Ready' && status === 'True') === true,
    );

    const longestTurnMs = async (): Promise<number> => {
      child.send('since the last one');
      return ((await once(child, 'message')) as [TurnReport])[0].longestMs;
    };
    await longestTurnMs();

    const { caCertificate: ca, certificate: cert, privateKey: key } = await issueIdentity(dataDir, 'mallory', 'people');
    const workerData: Flood = { url: server.url, ca, cert, key, requests, mode, path };
    const flood = stack.adopt(
      new Worker(new URL('./flooding-client.ts', import.meta.url), { workerData }),
      async (thread) => void (await thread.terminate()),
    );
    let isAllSent = false;
    flood.once('message', () => {
      isAllSent = true;
    });
    const rejected = async (): Promise<number> => {
      const lines = String((await admin.get('/metrics')).body).matchAll(
        /^apiserver_flowcontrol_rejected_requests_total\S* (\d+)/gm,
      );
      return [...lines].reduce((sum, [, count]) => sum + Number(count), 0);
    };
    for (let writes = 0; writes < 20 || !isAllSent || (await rejected()) < rejections; writes += 1)
      expect(await create('/api/v1/namespaces/kube-public/configmaps', { metadata: { generateName: 'during-' } })).toBe(
        201,
      );

    expect(await longestTurnMs(), 'CPU time of the longest turn of the event loop').toBeLessThan(turnMsMax);
    const changes = await admin.get(`/api/v1/nodes/n1?history=true&since=${ready.body.metadata.resourceVersion}`);
    expect(JSON.stringify(changes.body.items)).not.toContain('conditions[Ready]');
    expect((await admin.get('/api/v1/nodes/n1')).body.status?.conditions).toContainEqual(
      expect.objectContaining({ type: 'Ready', status: 'True' }),
    );
  },
);
