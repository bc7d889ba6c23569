import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { arePackagesCurrent } from '../../../scripts/setup.mjs';
import type { Cluster } from '../support/cluster.ts';
import { attempt, run } from '../support/command.ts';
import { guarantees, testTimeoutMs } from '../support/guarantees.ts';
import { httpGet } from '../support/http-get.ts';
import { record } from '../support/measured-times.ts';
import { until } from '../support/waiting.ts';

/**
 * `npm run up` would install outdated packages first. That would distort the measurement and replace files that other
 * tests are using.
 */
function expectInstalledPackages(): void {
  if (!arePackagesCurrent())
    throw new Error('the installed packages are not those of package-lock.json; `npm test` installs them');
}

/** Returns the output of `npm run up`. It uses a free port, to avoid a conflict with another cluster. */
export async function npmRunUp(cluster: Cluster): Promise<string> {
  expectInstalledPackages();
  return run('npm', ['run', 'up', '--silent', '--', '--port', '0'], { env: cluster.environment });
}

export function start(cluster: Cluster, printed: () => string): void {
  test('npm run up prints its progress, the demo URL, the kubeconfig and suggested next steps', () => {
    const output = printed();
    expect(output.match(/^✓ .+ \d+\.\d s$/gm)?.length).toBeGreaterThanOrEqual(5);
    expect(output).toMatch(/open +http:\/\/\S+\/$/m);
    expect(output).toContain(`kubeconfig ${cluster.kubeconfig}`);
    expect(output).toMatch(/^Try next:$.*dev kill dc-2 /ms);
  });

  test('the demo responds within the guaranteed time, and the startup time is printed', async () => {
    const tookSeconds = Number(/from start to a responding demo in ([\d.]+) s/.exec(printed())?.[1]);
    record(guarantees.demoAnswers, tookSeconds * 1000);
    expect(tookSeconds * 1000).toBeLessThan(testTimeoutMs(guarantees.demoAnswers));
    const answer = await httpGet(demoUrl(printed()), 20_000);
    expect(answer.status).toBe(200);
    expect(answer.body).toMatch(/<html/i);
  });

  test('the demo is served through an Ingress, and also at its node port', async () => {
    const { hostname, port } = new URL(demoUrl(printed()));
    expect(port).toBe('');
    expect((await httpGet(`http://${hostname}:30080/`, 20_000)).status).toBe(200);
  });

  test('demo replicas on every node receive requests', async () => {
    const nodes = new Set<string>();
    await until({
      what: 'demo replicas on all four nodes respond',
      withinMs: 20_000,
      async poll() {
        const { body } = await httpGet(`${demoUrl(printed())}whoami`);
        nodes.add((JSON.parse(body) as { node: string }).node);
        return [...nodes].sort();
      },
      condition: (seen) => seen.length === 4,
    });
  });

  test('kubectl sees 4 Ready nodes in 2 zones', async () => {
    const table = await cluster.kubectl.run('get', 'nodes', '--no-headers', '-L', 'topology.kubernetes.io/zone');
    const rows = table
      .trim()
      .split('\n')
      .map((line) => line.split(/ +/));
    expect(rows.map(([name, status, , , , zone]) => [name, status, zone])).toEqual([
      ['node-1', 'Ready', 'dc-1'],
      ['node-2', 'Ready', 'dc-1'],
      ['node-3', 'Ready', 'dc-2'],
      ['node-4', 'Ready', 'dc-2'],
    ]);
  });

  test('three servers in three data centers form one control plane with one leader', async () => {
    // A server that has joined is ready before it is promoted.
    const { items, leader } = await until({
      what: 'all servers are voters',
      withinMs: 20_000,
      poll: () => cluster.servers(),
      condition: (list) => list.items.every(({ role }) => role === 'voter'),
    });
    expect(items.map(({ name, role }) => [name, role])).toEqual([
      ['server-1', 'voter'],
      ['server-2', 'voter'],
      ['server-3', 'voter'],
    ]);
    expect(items.filter(({ leads }) => leads).map(({ name }) => name)).toEqual([leader]);
    const zones = (await cluster.hosts()).filter(({ role }) => role === 'server').map(({ zone }) => zone);
    expect(new Set(zones)).toEqual(new Set(['dc-1', 'dc-2', 'dc-3']));
  });

  test('a second npm run up reports that the cluster is running', async () => {
    const before = await cluster.hosts();
    const output = await npmRunUp(cluster);
    expect(output).toContain('already running');
    expect(output).toContain(demoUrl(printed()));
    expect(await cluster.hosts()).toEqual(before);
  });

  test('every server serves /livez, /readyz and /metrics', async () => {
    const { items } = await cluster.servers();
    for (const { apiAddress } of items) {
      const server = cluster.kubectl.with({}, '--server', `https://${apiAddress}`);
      expect(await server.run('get', '--raw', '/livez')).toBe('ok');
      expect(await server.run('get', '--raw', '/readyz?verbose')).toContain('[+]store-has-leader ok');
      expect(await server.run('get', '--raw', '/metrics')).toMatch(/^berth_store_revision \d+$/m);
    }
  });

  test('every Berth listener on a host address requires TLS', async () => {
    const pids = (await cluster.hosts()).map(({ pid }) => pid);
    const sockets = execFileSync('ss', ['--tcp', '--listening', '--numeric', '--processes', '--no-header'], {
      encoding: 'utf8',
    });
    const ours = sockets.split('\n').filter((line) => pids.some((pid) => line.includes(`pid=${pid},`)));
    const addresses = ours.map((line) => line.split(/ +/)[3] ?? '');
    // External load balancers expect plain HTTP at a Service's health check port, which reports only a count of endpoints.
    const query = 'jsonpath={.items[*].spec.healthCheckNodePort}';
    const plainPorts = ['53', ...(await cluster.kubectl.run('get', 'services', '-A', '-o', query)).trim().split(' ')];
    const services = addresses.filter((address) => !plainPorts.some((port) => address.endsWith(`:${port}`)));
    expect(services.length).toBeGreaterThanOrEqual(9);
    for (const address of services) {
      const plain = await attempt('curl', ['--silent', '--max-time', '5', `http://${address}/readyz`]);
      expect(plain.stdout, `http://${address} answers in plain text`).toBe('');
      const secure = await attempt('curl', [
        '--silent',
        '--insecure',
        '--output',
        '/dev/null',
        '--max-time',
        '5',
        '--write-out',
        '%{time_appconnect}',
        `https://${address}/`,
      ]);
      expect(Number(secure.stdout), `${address} completes a TLS handshake, or asks for a certificate`).toBeGreaterThan(
        0,
      );
    }
  });
}

function demoUrl(output: string): string {
  const url = /open +(http:\/\/\S+\/)$/m.exec(output)?.[1];
  if (url === undefined) throw new Error(`npm run up printed no URL of the demo:\n${output}`);
  return url;
}
