// Requires: haproxy

import { existsSync } from 'node:fs';
import { copyFile, readFile, readlink, rm } from 'node:fs/promises';
import { Agent, createServer } from 'node:http';
import { getPriority } from 'node:os';
import { eventually, temporaryDirectory } from '@berth/testing';
import { expect, test, vi } from 'vitest';
import { echoing, endpoints, ProxyLab, route, site } from '../../../../test/support/node-agent/proxy-lab.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { HaproxyProcess } from '../../src/ingress/haproxy-process.ts';

const web = site('web.test', route('web'));

/** Without this option, as in early releases of version 2.4, a reload closes the idle connections of clients. */
const keepsIdleConnections = (lab: ProxyLab) => lab.haproxy.accepts('option idle-close-on-response');

test('endpoints change without a reload, and their connections are reused', async () => {
  await using lab = await ProxyLab.open();
  let connections = 0;
  const first = await lab.listen(createServer(echoing('first')));
  const second = await lab.listen(createServer(echoing('second')).on('connection', () => connections++));
  await lab.serve({ ...web, web: endpoints('web', [first]) });
  const worker = await lab.haproxy.worker();
  // Version 2.4 cannot delete the servers of its configuration file.
  const kept = (await lab.haproxy.execute(['show info'])).includes('Version: 2.4.') ? [{ isDisabled: true }] : [];
  await lab.serve({ ...web, web: endpoints('web', [second]) });
  const agent = new Agent({ keepAlive: true });
  for (let count = 0; count < 20; count += 1) expect((await lab.echo('web.test', '/', { agent })).name).toBe('second');
  agent.destroy();
  expect(connections).toBeLessThan(10);
  await lab.proxy.measure();
  expect((await lab.haproxy.stats()).filter(({ server }) => server?.includes(`web-${first}`))).toMatchObject(kept);
  await lab.serve({ ...web, web: endpoints('web', [first]) });
  expect((await lab.echo('web.test', '/')).name).toBe('first');
  expect(await lab.haproxy.worker()).toEqual(worker);
});

test('the proxy loads its updated program once, and keeps running while the program is missing', async () => {
  await using directory = await temporaryDirectory('haproxy');
  const [commands, copy] = [new HostCommands(undefined), `${directory.path}/haproxy`];
  const installed = (await commands.run('sh', ['-c', 'command -v haproxy'])).trim();
  await copyFile(installed, copy);
  await using lab = await ProxyLab.open({
    run: (program, args) =>
      commands.run(
        'env',
        [program, ...args].map((word) => (word === 'haproxy' ? copy : word)),
      ),
  });
  const entries = { ...web, ...(await lab.service('web')) };
  const workerAfterCheck = async (): Promise<number> => {
    await lab.serve(entries);
    expect((await lab.get('web.test', '/')).status).toBe(200);
    return (await lab.haproxy.worker()).pid;
  };
  const first = await workerAfterCheck();
  await rm(copy);
  expect(await workerAfterCheck()).toBe(first);
  await copyFile(installed, copy);
  const second = await workerAfterCheck();
  expect(await readlink(`/proc/${second}/exe`)).toBe(copy);
  expect(await workerAfterCheck()).toBe(second);
});

test('the master, its worker and their session have the raised priority if the agent may raise it', async () => {
  await using lab = await ProxyLab.open();
  await lab.serve(web);
  const pids = [(await lab.haproxy.masterPid()) ?? 0, (await lab.haproxy.worker()).pid];
  const nice = process.getuid?.() === 0 ? -7 : getPriority();
  expect(pids.map((pid) => getPriority(pid))).toEqual([nice, nice]);
  const session = `/proc/${pids[1]}/autogroup`;
  if (existsSync(session)) expect(await readFile(session, 'utf8')).toContain(`nice ${Math.min(0, nice)}`);
});

test('a connection that was idle during a reload is routed by the new endpoints', async () => {
  // The option for this does not depend on the version, because later releases of 2.4 have it too.
  const commands = new HostCommands(undefined);
  await using lab = await ProxyLab.open({
    run: async (program, args) =>
      (await commands.run(program, args)).replace(/Proxy version \S+/, 'Proxy version 2.4.24'),
  });
  expect(await lab.haproxy.accepts('option unknown')).toBe(false);
  const [first, second] = [
    await lab.listen(createServer(echoing('first'))),
    await lab.listen(createServer(echoing('second'))),
  ];
  await lab.serve({ ...web, web: endpoints('web', [first]) });
  const agent = new Agent({ keepAlive: true });
  await lab.echo('web.test', '/', { agent });
  const [idle] = Object.values(agent.freeSockets).flat();
  const readBefore = idle?.bytesRead ?? 0;
  await lab.serve({ ...web, ...site('more.test', route('web')), web: endpoints('web', [second]) });
  expect(await lab.echo('web.test', '/', { agent })).toMatchObject({
    name: 'second',
    headers: { 'x-forwarded-for': '127.0.0.1' },
  });
  expect((idle?.bytesRead ?? 0) > readBefore).toBe(await keepsIdleConnections(lab));
  agent.destroy();
});

test('no request fails while pods are replaced and routes change', async () => {
  await using lab = await ProxyLab.open();
  const startPod = async () => {
    const server = createServer(echoing('web'));
    return { server, port: await lab.listen(server) };
  };
  let pod = await startPod();
  await lab.serve({ ...web, web: endpoints('web', [pod.port]) });
  const agent = new Agent({ keepAlive: await keepsIdleConnections(lab) });
  const outcomes = new Set<unknown>();
  let isDone = false;
  const clients = Array.from({ length: 4 }, async () => {
    while (!isDone)
      outcomes.add(await lab.get('web.test', '/', { agent, method: 'POST' }).then(({ status }) => status, String));
  });
  for (let step = 0; step < 8; step += 1) {
    const stopped = pod;
    pod = await startPod();
    await lab.serve({ ...web, ...site(`more-${step >> 1}.test`, route('web')), web: endpoints('web', [pod.port]) });
    // The pod takes no new connection, and finishes the requests that it has.
    await lab.get('web.test', '/');
    stopped.server.unref();
    stopped.server.prependListener('connection', () => outcomes.add('a connection to a removed pod'));
  }
  isDone = true;
  await Promise.all(clients);
  agent.destroy();
  expect(outcomes).toEqual(new Set([200]));
});

test('the proxy outlives its agent, is started again when it dies, and stops with its last route', async () => {
  await using lab = await ProxyLab.open();
  const entries = { ...web, ...(await lab.service('web')) };
  await lab.serve(entries);
  const worker = await lab.haproxy.worker();
  expect(await readFile(`/proc/${worker.pid}/status`, 'utf8')).not.toMatch(/^Uid:\s+0\s/m);
  await lab.restartAgent();
  await lab.serve(entries);
  expect(await lab.haproxy.worker()).toEqual(worker);
  process.kill(worker.pid, 'SIGKILL');
  await eventually(async () => expect((await lab.haproxy.worker()).pid).not.toBe(worker.pid));
  expect((await lab.echo('web.test', '/')).name).toBe('web');
  await lab.proxy.apply({});
  expect([lab.report?.status, existsSync(lab.haproxy.emptyDirectory)]).toEqual([undefined, false]);
  await expect(lab.get('web.test', '/')).rejects.toThrow(/ECONNREFUSED|ECONNRESET|hang up/);
});

test('a missing haproxy is reported with the remedy, and the proxy starts once it is installed', async () => {
  const commands = new HostCommands(undefined);
  let suffix = '-missing';
  await using lab = await ProxyLab.open({ run: (program, args) => commands.run(program + suffix, args) });
  await expect(lab.serve(web)).rejects.toThrow('install it with `apt-get install haproxy`');
  suffix = '';
  await expect.poll(() => lab.report?.status?.state).toBe('ready');
});

test('requests and errors are counted by pod and revision, across a reload', async () => {
  await using lab = await ProxyLab.open();
  const good = await lab.listen(createServer(echoing('web')));
  const bad = await lab.listen(createServer((_request, response) => response.writeHead(500).end()));
  const entries = { ...web, web: endpoints('web', [good, bad]), ...site('none.test', route('none')) };
  for (const more of [{}, site('more.test', route('web'))]) {
    await lab.serve({ ...entries, ...more });
    for (let count = 0; count < 6; count += 1) await lab.get('web.test', '/');
  }
  await lab.get('none.test', '/');
  const counted = async () => {
    await lab.proxy.measure();
    return Object.fromEntries(
      (lab.report?.traffic ?? []).map(({ pod, requests, errors }) => [pod, [requests, errors]]),
    );
  };
  await expect.poll(counted).toEqual({ [`web-${good}`]: [6, 0], [`web-${bad}`]: [6, 6], '': [1, 1] });
  expect((await lab.metrics.ingressRequests.get()).values).toContainEqual({
    labels: { namespace: 'shop', kind: 'Ingress', route: 'web', service: 'web', revision: `r${bad}`, code: '5xx' },
    value: 6,
  });
});

test('certificates with a wrong key are all found before HAProxy checks the configuration', async () => {
  await using own = await ProxyLab.open();
  const wrong = { ...(await own.certificate('a.test')), keyPem: (await own.certificate('b.test')).keyPem };
  const hosts = Array.from({ length: 40 }, (_, at) => ({
    [`certificate-${at}`]: wrong,
    [`tls-${at}`]: { kind: 'tlsHost', frontend: 'tls', host: `h${at}.test`, certificate: `certificate-${at}` },
  }));
  await own.serve(Object.assign({}, ...hosts));
  expect(JSON.stringify(own.warnings).match(/that does not belong to the certificate/g)).toHaveLength(40);
});

test('a proxy that cannot load new routes reports that it serves earlier ones', async () => {
  const commands = new HostCommands(undefined);
  let suffix = '';
  await using lab = await ProxyLab.open({ run: (program, args) => commands.run(program + suffix, args) });
  await lab.serve(web);
  suffix = '-missing';
  await expect(lab.serve(site('more.test', route('web')))).rejects.toThrow();
  expect(lab.report?.status).toMatchObject({ state: 'ready', stale: expect.stringContaining('ENOENT') });
  suffix = '';
  await expect.poll(() => lab.report?.status).not.toHaveProperty('stale');
});

test('a change of endpoints reads only the backends of its Service', async () => {
  await using lab = await ProxyLab.open();
  const entries = { ...web, ...site('other.test', route('other')), ...(await lab.service('other')) };
  await lab.serve({ ...entries, ...(await lab.service('web', echoing('first'))) });
  using stats = vi.spyOn(HaproxyProcess.prototype, 'stats');
  await lab.serve({ ...entries, ...(await lab.service('web', echoing('second'))) });
  const rows = stats.mock.settledResults.flatMap((result) => (result.type === 'fulfilled' ? result.value : []));
  expect(new Set(rows.map(({ backend }) => backend)).size).toBe(1);
  for (const _ of [1, 2]) expect((await lab.echo('web.test', '/')).name).toBe('second');
  expect((await lab.echo('other.test', '/')).name).toBe('other');
});
