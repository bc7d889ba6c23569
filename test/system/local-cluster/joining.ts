import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { keepAliveClient } from '../support/api-client.ts';
import type { Cluster } from '../support/cluster.ts';
import { attempt } from '../support/command.ts';
import { until } from '../support/waiting.ts';

/**
 * Rejected joins and their error messages. `shortLived` is a token with a TTL of one minute, created when the cluster
 * started.
 */
export function joining(cluster: Cluster, shortLived: () => string): void {
  let directory = '';
  let url = '';
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'berth-joining-'));
    const [server] = (await cluster.servers()).items;
    url = `https://${server?.apiAddress}`;
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  const tokenFor = async (role: string): Promise<string> =>
    (await cluster.berth('token', 'create', '--role', role)).trim();
  /** Starts an agent whose join must be rejected, and returns its output. */
  const rejectedAgent = async (token: string, name = 'intruder'): Promise<string> => {
    const args = ['agent', '--name', name, '--data-dir', join(directory, name), '--server', url, '--token', token];
    const { code, stdout, stderr } = await cluster.attemptBerth(args);
    expect(code, `${stdout}${stderr}`).toBe(1);
    return stdout + stderr;
  };

  test('a token with the hash of another CA stops the join before anything secret is sent', async () => {
    const token = await tokenFor('agent');
    const foreign = `${token.slice(0, token.lastIndexOf('.') + 1)}${'0'.repeat(64)}`;
    expect(await rejectedAgent(foreign)).toMatch(
      /belongs to another cluster: its CA certificate has hash [0-9a-f]{64}, the token wants 0{64}/,
    );
  });

  test('a revoked token, a token of the other role, a wrong secret and a name in use are rejected with the reason', async () => {
    const token = await tokenFor('agent');
    const [, , id = '', secret = ''] = token.split('.');
    expect(await rejectedAgent(token.replace(secret, '0'.repeat(32)))).toMatch(/token .*(secret|not valid|wrong)/i);
    expect(await rejectedAgent(token, 'node-1')).toContain('another machine has joined as node node-1');
    await cluster.berth('token', 'revoke', id);
    expect(await rejectedAgent(token)).toMatch(/token .*(unknown|revoked)/i);
    expect(await cluster.berth('token', 'list')).not.toContain(id);
    const forServers = await tokenFor('server');
    expect(await rejectedAgent(forServers)).toMatch(/server/i);
    await cluster.berth('token', 'revoke', forServers.split('.')[2] ?? '');
  });

  test('an expired token is rejected as expired', async () => {
    const id = shortLived().split('.')[2] ?? '';
    await until({
      what: 'the token has expired',
      withinMs: 90_000,
      poll: () => cluster.berth('token', 'list'),
      condition: (list) => new RegExp(`${id}.*expired`).test(list),
    });
    expect(await rejectedAgent(shortLived())).toMatch(/expired/);
  });

  test('no rejected agent became a node', async () => {
    expect((await cluster.kubectl.run('get', 'nodes', '-o', 'name')).trim().split('\n')).toEqual([
      'node/node-1',
      'node/node-2',
      'node/node-3',
      'node/node-4',
    ]);
  });

  test("an agent's certificate cannot read Secrets through the API", async () => {
    const identity = JSON.parse(
      readFileSync(join(cluster.directory, 'data/node-1/identity/identity.json'), 'utf8'),
    ) as NodeIdentity;
    using client = keepAliveClient(url, {
      ca: identity.caCertificate,
      certificate: identity.certificate,
      key: identity.privateKey,
    });
    const { body, status } = await client.get('/api/v1/secrets');
    expect(status).toBe(403);
    expect(body).toMatchObject({ kind: 'Status', status: 'Failure', code: 403, reason: 'Forbidden' });
  });

  test('the gateway and peer ports require a client certificate from the cluster CA', async () => {
    const host = new URL(url).hostname;
    for (const port of [6444, 6445]) {
      const stranger = await attempt('curl', [
        '--silent',
        '--show-error',
        '--insecure',
        '--http2-prior-knowledge',
        '--max-time',
        '5',
        `https://${host}:${port}/`,
      ]);
      expect(stranger.code, `port ${port} said ${stranger.stdout}`).not.toBe(0);
    }
  });
}

/** The fields of an agent's identity file that a TLS client needs. */
interface NodeIdentity {
  readonly certificate: string;
  readonly privateKey: string;
  readonly caCertificate: string;
}
