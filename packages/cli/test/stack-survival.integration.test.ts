import { survivalPath } from '@berth/api/health';
import { eventually } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { ApiClient, ApiFailure, type ApiRequest } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { stackOutlook } from '../src/remote/stack-outlook.ts';
import { showStack } from '../src/stack/stack-tables.ts';
import { ClientWithImages } from './client-with-images.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';
import { stackCommands } from './stack-commands.ts';

// No agent runs here that could take snapshots.
const file = `x-berth-snapshots: false
services: {web: {image: a, expose: [80], x-berth-host: shop.test, volumes: [/srv/up:/up]}}`;

class EarlierServer extends ApiClient {
  override async text(request: ApiRequest): Promise<string> {
    if (request.path === survivalPath('shop')) throw new ApiFailure(404, 'NotFound', 'not found');
    return await super.text(request);
  }
}

test('a viewer of the namespace gets the statement, and "server add" names the remaining steps', async () => {
  await using cluster = await openCluster();
  const post = <T>(path: string, body: object) => cluster.client.json<T>({ method: 'POST', path, body });
  const [access, terminal] = [loadKubeconfig(cluster.kubeconfig), recordingTerminal()];
  using client = new ClientWithImages(access);
  const status = {
    allocatable: { cpu: '4', memory: '8Gi', pods: '10' },
    addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
    conditions: [{ type: 'Ready', status: 'True' }],
  };
  const labels = { 'kubernetes.io/hostname': 'first', 'kubernetes.io/os': 'linux' };
  await post('/api/v1/nodes', { metadata: { name: 'first', labels }, status });
  await stackCommands(cluster, { client, terminal, world: realWorld }).deployed('shop', file, { wait: false });
  const outlook = await eventually(async () => {
    const found = await stackOutlook(client, 'first');
    expect(found.statements.join()).toContain('needs a backup');
    return found;
  });
  expect(outlook).toMatchInlineSnapshot(`
    {
      "statements": [
        "",
        "If a server is lost, the stack shop:",
        "  first: needs a backup. web: the directory /srv/up has no standby copy, and there is no backup. The cluster cannot be managed without this server.",
        "  Note: web has no ready replica now.",
        "",
      ],
      "steps": [
        "  Add these DNS records beside the present ones, so that visitors also reach first. Use the public address of first if visitors cannot reach this one.",
        "    shop.test  A  127.0.0.1",
        "  ./berth stack protect shop    # keeps standby copies of its data on other servers",
      ],
    }
  `);

  await post('/api/v1/namespaces/shop/serviceaccounts', { metadata: { name: 'viewer' } });
  await post('/apis/rbac.authorization.k8s.io/v1/namespaces/shop/rolebindings', {
    metadata: { name: 'viewer' },
    roleRef: { kind: 'ClusterRole', name: 'view' },
    subjects: [{ kind: 'ServiceAccount', name: 'viewer', namespace: 'shop' }],
  });
  const path = '/api/v1/namespaces/shop/serviceaccounts/viewer/token';
  const { token } = (await eventually(() => post<{ status: { token: string } }>(path, { spec: {} }))).status;
  using viewer = new ApiClient({ ...access, token });
  await expect(viewer.json({ path: survivalPath('default') })).rejects.toMatchObject({ code: 403 });
  const context = { client: viewer, terminal, world: realWorld, stack: 'shop', namespace: 'shop' };
  const code = await eventually(async () => {
    terminal.take();
    const exit = await showStack(context);
    expect(terminal.take().err).toContain(outlook.statements[2]);
    await showStack(context, { output: 'json' });
    expect(JSON.parse(terminal.take().out.join('')).survival.losses).toMatchObject([
      { nodes: ['first'], outcome: 'NeedsBackup', service: 'web', volume: '/srv/up', losesQuorum: true },
    ]);
    return exit;
  });

  await showStack({ ...context, isCopy: true });
  expect(terminal.take().err.join()).not.toMatch(/is lost|stack protect|backup/);

  using earlier = new EarlierServer(access);
  expect(await showStack({ ...context, client: earlier })).toBe(code);
  expect(terminal.take().err.join()).not.toContain('is lost');
});
