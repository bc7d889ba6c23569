// Requires: kubectl

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  ApiClient,
  freePorts,
  inMemory,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import type { Server } from '../../src/server.ts';
import { type Kubectl, kubectl, kubectlPath, presentReleases } from '../http/kubectl.ts';

let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
let server: Server;
beforeAll(async () => {
  directory = await temporaryDirectory();
  const ports = await freePorts(3);
  server = await startTestServer({ name: 's1', dataDir: directory.path, ports, openStore: inMemory().openStore });
  await server.ready();
  const admin = await ApiClient.admin(server);
  const view = '/apis/rbac.authorization.k8s.io/v1/clusterroles/view';
  await admin.until(view, ({ body }) => JSON.stringify(body['rules'] ?? '').includes('"pods"'));
});
afterAll(async () => {
  await server[Symbol.asyncDispose]();
  await directory[Symbol.asyncDispose]();
});

const releases = presentReleases();
const limitMs = 60_000;

describe.each([...new Set([releases.at(0), releases.at(-1)])])('kubectl %s', (release = '') => {
  let client: Kubectl;
  const said = async (...args: readonly string[]): Promise<string> => {
    const { err, out } = await client.run(...args);
    return `${out}${err}`.trim();
  };
  beforeAll(async () => {
    const home = join(directory.path, release);
    await mkdir(home);
    client = kubectl(kubectlPath(release) ?? '', server.kubeconfigPath, home);
  });

  test('auth whoami reports the user', { timeout: limitMs }, async () => {
    expect(await said('auth', 'whoami')).toMatch(
      /Username +berth-admin@s1\nGroups +\[system:masters system:authenticated\]/,
    );
    expect(await said('auth', 'whoami', '--as=jane', '--as-group=team')).toMatch(
      /Username +jane\nGroups +\[team system:authenticated\]/,
    );
  });

  test('auth can-i reports permissions, also with impersonation', { timeout: limitMs }, async () => {
    const jane = `--as=jane-${release}`;
    expect(await said('auth', 'can-i', '*', '*')).toBe('yes');
    expect(await said('auth', 'can-i', 'list', 'pods', jane)).toBe('no');
    expect(await said('get', 'pods', jane)).toContain(`User "jane-${release}" cannot list resource "pods"`);
    await said('create', 'rolebinding', `jane-${release}`, '--clusterrole=view', `--user=jane-${release}`);
    expect(await said('auth', 'can-i', 'list', 'pods', jane)).toBe('yes');
    expect(await said('get', 'pods', jane)).toBe('No resources found in default namespace.');
    expect(await said('auth', 'can-i', 'get', 'pods', '--subresource=log', jane)).toBe('yes');
    expect(await said('auth', 'can-i', 'get', '/metrics', jane)).toBe('no');
    const list = await said('auth', 'can-i', '--list', jane);
    expect(list).toMatch(/^pods +\[\] +\[\] +\[get list watch\]$/m);
    expect(list).toMatch(/^ +\[\/livez\] +\[\] +\[get\]$/m);
    expect(list).not.toContain('secrets');
  });

  test('impersonation without the permission is denied', { timeout: limitMs }, async () => {
    const { body } = await (await ApiClient.admin(server)).send(
      '/api/v1/namespaces/default/serviceaccounts/default/token',
      {
        method: 'POST',
        body: { spec: {} },
      },
    );
    const { token = '' } = body.status as { readonly token?: string };
    const headers = {
      authorization: `Bearer ${token}`,
      'impersonate-user': 'root',
      'impersonate-group': 'system:masters',
    };
    expect(await new ApiClient(server.url, {}).send('/api/v1/pods', { headers })).toMatchObject({
      status: 403,
      body: {
        message:
          'users "root" is forbidden: User "system:serviceaccount:default:default" cannot impersonate resource "users" in API group "" at the cluster scope',
      },
    });
  });

  test('applies roles from files and creates tokens', { timeout: limitMs }, async () => {
    const role = {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'Role',
      metadata: { name: `r-${release}`, namespace: 'default' },
      rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }],
    };
    expect((await client.feed(role, 'auth', 'reconcile')).out).toContain('reconciled');
    expect(await said('create', 'token', 'default', '--duration=20m')).toMatch(/^ey\S+\.\S+\.\S+$/);
  });
});
