// npm run bench:ingress: the CPU time per request of the ingress proxy and of Traefik, with 200 routes.
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { eventually, freePorts, temporaryDirectory } from '@berth/testing';
import { type Entries, endpoints, host, ProxyLab, prefix, route } from '../../support/node-agent/proxy-lab.ts';

/** Traefik is no Debian package. Set TRAEFIK to its path, or put it on PATH. h2load is in nghttp2-client. */
const traefik = process.env['TRAEFIK'] ?? 'traefik';
const hasTools = spawnSync(traefik, ['version']).status === 0 && spawnSync('h2load', ['--version']).status === 0;
const applications = Array.from({ length: 200 }, (_, index) => `app-${index}-`);
/** The proxies take many turns, so that both meet the same changes in the machine's speed. */
const [turns, requestsPerRound] = [8, 8000];
const inFlight = 32;
const headers = {
  'user-agent': 'Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0',
  accept: 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8',
  'accept-language': 'en-US,en;q=0.5',
  cookie: `session=${'a'.repeat(64)}`,
};

interface Proxy {
  readonly pid: number;
  readonly ports: { readonly http: number; readonly https: number };
}

/** User and system time of all threads. The kernel counts in ticks of 10 ms. */
function cpuMicroseconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /, '')
    .split(' ');
  return (Number(fields[11]) + Number(fields[12])) * 10_000;
}

function residentMebibytes(pid: number): number {
  return Math.round(Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024);
}

const protocols = {
  'HTTP/1.1': ['http', '--h1'],
  'HTTP/1.1 over TLS': ['https', '--h1'],
  'HTTP/2 over TLS': ['https'],
} as const;

/**
 * Returns the proxy's CPU time for requests to every 40th route. h2load's clients visit the routes in step, so with all
 * routes, most requests would open a backend connection.
 */
async function round({ pid, ports }: Proxy, protocol: keyof typeof protocols, count: number): Promise<number> {
  const [scheme, ...flags] = protocols[protocol];
  const before = cpuMicroseconds(pid);
  const { stdout } = await promisify(execFile)('h2load', [
    ...[...flags, `--clients=${inFlight}`, `--requests=${count}`, `--connect-to=127.0.0.1:${ports[scheme]}`],
    ...Object.entries(headers).map(([name, value]) => `--header=${name}: ${value}`),
    ...applications.filter((_, index) => index % 40 === 20).map((name) => `${scheme}://any.test/${name}/page`),
  ]);
  if (!stdout.includes(`status codes: ${count} 2xx`)) throw new Error(`some requests failed:\n${stdout}`);
  return cpuMicroseconds(pid) - before;
}

async function startTraefik(stack: AsyncDisposableStack, backendPort: number, certificate: object): Promise<Proxy> {
  const { path } = stack.use(await temporaryDirectory('traefik'));
  const [http = 0, https = 0] = await freePorts(2);
  const routers = applications.flatMap((name, index) => {
    const router = { rule: `Host(\`any.test\`) && PathPrefix(\`/${name}\`)`, service: `s${index}` };
    return [
      [`http-${index}`, { ...router, entryPoints: ['http'] }],
      [`https-${index}`, { ...router, entryPoints: ['https'], tls: {} }],
    ];
  });
  const services = applications.map((_, index) => [
    `s${index}`,
    { loadBalancer: { servers: [{ url: `http://127.0.0.1:${backendPort}` }] } },
  ]);
  const config = {
    http: { routers: Object.fromEntries(routers), services: Object.fromEntries(services) },
    tls: { stores: { default: { defaultCertificate: certificate } } },
  };
  writeFileSync(join(path, 'routes.yaml'), JSON.stringify(config));
  const flags = [
    'global.checknewversion=false',
    'global.sendanonymoususage=false',
    `entrypoints.http.address=127.0.0.1:${http}`,
    `entrypoints.https.address=127.0.0.1:${https}`,
    `providers.file.filename=${join(path, 'routes.yaml')}`,
  ];
  const child = spawn(
    traefik,
    flags.map((flag) => `--${flag}`),
    { stdio: 'ignore' },
  );
  const exited = once(child, 'exit');
  stack.defer(async () => {
    child.kill('SIGKILL');
    await exited;
  });
  return { pid: child.pid ?? 0, ports: { http, https } };
}

async function main(): Promise<void> {
  if (!hasTools) throw new Error('install h2load, and put traefik on PATH or name it in TRAEFIK');
  await using stack = new AsyncDisposableStack();
  const lab = stack.use(await ProxyLab.open());
  const response = `HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 1024\r\n\r\n${'x'.repeat(1024)}`;
  // Each request arrives in one segment. An HTTP server would be slower than the proxies, and leave them idle.
  const backend = createServer((socket) => socket.on('data', () => socket.write(response)).on('error', () => {}));
  const backendPort = await lab.listen(backend);
  const certificate = await lab.certificate('any.test');
  const rules = applications.map((name) => prefix(`/${name}`, name));
  const routes: Entries[] = [
    ...applications.map((name) => ({ [name]: route(name), [`endpoints-${name}`]: endpoints(name, [backendPort]) })),
    ...['http', 'tls'].map((frontend) => host('any.test', rules, { frontend })),
  ];
  const tlsHost = { kind: 'tlsHost', frontend: 'tls', host: '*', certificate: 'certificate' };
  await lab.serve(Object.assign({ certificate, tlsHost }, ...routes));
  const ours: Proxy = { pid: (await lab.haproxy.worker()).pid, ports: { http: lab.httpPort, https: lab.tlsPort } };
  const theirs = await startTraefik(stack, backendPort, {
    certFile: certificate.chainPem,
    keyFile: certificate.keyPem,
  });
  for (const protocol of Object.keys(protocols) as (keyof typeof protocols)[]) {
    for (const proxy of [ours, theirs]) await eventually(() => round(proxy, protocol, 1600), 200);
    let [oursUs, theirsUs] = [0, 0];
    for (let turn = 0; turn < turns; turn += 1) {
      oursUs += (await round(ours, protocol, requestsPerRound)) / requestsPerRound / turns;
      theirsUs += (await round(theirs, protocol, requestsPerRound)) / requestsPerRound / turns;
    }
    const memory = `${residentMebibytes(ours.pid)} and ${residentMebibytes(theirs.pid)} MiB`;
    const figures = `Berth ${oursUs.toFixed(0)} µs, Traefik ${theirsUs.toFixed(0)} µs per request (${(oursUs / theirsUs).toFixed(2)}); ${memory}`;
    process.stdout.write(`${protocol}: ${figures}; load average ${loadavg()[0]?.toFixed(0)}\n`);
  }
}

await main();
