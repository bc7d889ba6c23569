// npm run bench:ingress: the ingress proxy with 200 routes, with and without its request log, and beside Traefik.
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { eventually, freePorts, temporaryDirectory } from '@berth/testing';
import { LoggingLab } from '../../support/node-agent/logging-lab.ts';
import { type Entries, endpoints, host, prefix, route } from '../../support/node-agent/proxy-lab.ts';

/** Traefik is no Debian package. Set TRAEFIK to its path, or put it on PATH, to include it. h2load is in nghttp2-client. */
const traefik = process.env['TRAEFIK'] ?? 'traefik';
const hasTraefik = spawnSync(traefik, ['version']).status === 0;
const applications = Array.from({ length: 200 }, (_, index) => `app-${index}-`);
/** The proxies take many turns, so that both meet the same changes in the machine's speed. */
const [turns, requestsPerRound] = [15, 8000];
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
  /** Reads the request log, as the agent does once a second. */
  record?(): Promise<unknown>;
}

interface Round {
  readonly cpuUs: number;
  readonly wallUs: number;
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
 * Returns the proxy's CPU time and the elapsed time of one request, for requests to every 40th route. h2load's clients visit the routes in step, so with all
 * routes, most requests would open a backend connection.
 */
async function round({ pid, ports, record }: Proxy, protocol: keyof typeof protocols, count: number): Promise<Round> {
  const [scheme, ...flags] = protocols[protocol];
  const [before, startMs] = [cpuMicroseconds(pid), performance.now()];
  // The agent's thread competes for the CPUs, with the lines of this proxy's previous round.
  const recording = record?.();
  const { stdout } = await promisify(execFile)('h2load', [
    ...[...flags, `--clients=${inFlight}`, `--requests=${count}`, `--connect-to=127.0.0.1:${ports[scheme]}`],
    ...Object.entries(headers).map(([name, value]) => `--header=${name}: ${value}`),
    ...applications.filter((_, index) => index % 40 === 20).map((name) => `${scheme}://any.test/${name}/page`),
  ]);
  if (!stdout.includes(`status codes: ${count} 2xx`)) throw new Error(`some requests failed:\n${stdout}`);
  await recording;
  return { cpuUs: (cpuMicroseconds(pid) - before) / count, wallUs: (1000 * (performance.now() - startMs)) / count };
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
  if (spawnSync('h2load', ['--version']).status !== 0) throw new Error('install h2load');
  await using stack = new AsyncDisposableStack();
  const [logging, silent] = [stack.use(await LoggingLab.open({ polls: false })), stack.use(await LoggingLab.open())];
  const lab = logging.proxy;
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
  const entries = Object.assign({ certificate, tlsHost }, ...routes);
  await logging.serve(entries);
  await silent.serve({ ...entries, '+requests': { kind: 'requestLog', isOff: true, shortensClients: false } });
  const proxyOf = async ({ proxy }: LoggingLab): Promise<Proxy> => ({
    pid: (await proxy.haproxy.worker()).pid,
    ports: { http: proxy.httpPort, https: proxy.tlsPort },
  });
  const proxies = new Map<string, Proxy>([
    ['with the log', { ...(await proxyOf(logging)), record: () => logging.ask({ limit: 0, sinceMs: 4e12 - 1 }) }],
    ['without the log', await proxyOf(silent)],
  ]);
  const files = { certFile: certificate.chainPem, keyFile: certificate.keyPem };
  if (hasTraefik) proxies.set('Traefik', await startTraefik(stack, backendPort, files));
  for (const protocol of Object.keys(protocols) as (keyof typeof protocols)[]) await compare(proxies, protocol);
  const { lost } = await logging.ask({ limit: 0, sinceMs: 0, stack: 'none' });
  process.stdout.write(`lost records: ${lost?.count ?? 0}; load average ${loadavg()[0]?.toFixed(1)}\n`);
}

/** Prints the medians of the turns. */
async function compare(proxies: ReadonlyMap<string, Proxy>, protocol: keyof typeof protocols): Promise<void> {
  const rounds = new Map<string, Round[]>(proxies.keys().map((name) => [name, []]));
  for (const proxy of proxies.values()) await eventually(() => round(proxy, protocol, requestsPerRound), 200);
  for (let turn = 0; turn < turns; turn += 1)
    for (const [name, proxy] of proxies) rounds.get(name)?.push(await round(proxy, protocol, requestsPerRound));
  const median = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[turns >> 1] ?? 0;
  process.stdout.write(`${protocol}\n`);
  for (const [name, own] of rounds) {
    const share = median(own.map(({ wallUs }, turn) => (rounds.get('without the log')?.[turn]?.wallUs ?? 0) / wallUs));
    const cpuUs = own.reduce((sum, each) => sum + each.cpuUs, 0) / turns;
    const rate = `${Math.round(1e6 / median(own.map(({ wallUs }) => wallUs)))} requests/s (${share.toFixed(2)})`;
    const memory = residentMebibytes(proxies.get(name)?.pid ?? 0);
    process.stdout.write(`  ${name}: ${rate}, ${cpuUs.toFixed(1)} µs of CPU time per request, ${memory} MiB\n`);
  }
}

await main();
