import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { connect } from 'node:net';
import { addressOfUrl, candidateAddresses, type ServerEntry, serverEntries, splitAddress } from '@berth/api';
import { ipv6Problem } from '@berth/node-agent';
import type { Clock } from '@berth/world';
import { run } from '../machine/machine-command.ts';
import type { CheckResult } from './preflight.ts';

const answerTimeoutMs = 4_000;
/** Certificates are rejected when clocks differ by five minutes. */
const clockSkewMaxMs = 240_000;
const responseBytesMax = 65_536;
const gatewayPort = 6444;

/** Checks that at least one of the servers to join responds, and that the clocks agree. */
export async function checkServers(urls: readonly string[], clock: Clock): Promise<readonly CheckResult[]> {
  const answers = await Promise.all(urls.map((url) => serverTime(url)));
  return urls.flatMap((url, index): readonly CheckResult[] => {
    const answer = answers[index];
    const title = 'server';
    if (answer instanceof Error || answer === undefined)
      return [
        {
          title,
          state: answers.some((other) => typeof other === 'number') ? 'warning' : 'failed',
          detail: `${url} is not responding: ${answer?.message ?? 'no response'}`,
          remedy: 'check the address, that the server is running, and that its firewall allows this machine',
        },
      ];
    const apartMs = Math.abs(answer - clock.wallMs());
    const good: CheckResult = { title, state: 'passed', detail: `${url} responds` };
    if (apartMs < clockSkewMaxMs) return [good];
    const detail = `the clocks of this machine and ${new URL(url).host} are ${Math.round(apartMs / 60_000)} minutes apart`;
    return [good, { title: 'clock', state: 'failed', detail, remedy: 'timedatectl set-ntp true, or install chrony' }];
  });
}

/**
 * Reads a server's clock from its Date header. TLS is not verified, because nothing secret is sent and joining
 * authenticates the server later.
 */
async function serverTime(url: string): Promise<number | Error> {
  const { promise, resolve } = Promise.withResolvers<number | Error>();
  const probe = request(new URL('/version', url), { rejectUnauthorized: false, timeout: answerTimeoutMs }, (answer) => {
    answer.resume();
    resolve(Date.parse(answer.headers.date ?? ''));
  });
  probe.on('timeout', () => probe.destroy(new Error(`no response within ${answerTimeoutMs / 1_000} s`)));
  probe.on('error', resolve);
  probe.end();
  return await promise;
}

/** Checks the gateway port for agents, which is often missing from firewall rules. */
export async function checkGateway(urls: readonly string[]): Promise<CheckResult> {
  const candidates = await Promise.all(
    urls
      .map((text) => new URL(text))
      .map(async (url) => candidateAddresses(await serverAt(url), 'gatewayAddress', [addressOfUrl(url)])),
  );
  const addresses = [...new Set(candidates.flat())];
  const failures = await Promise.all(addresses.map(connectionFailure));
  const title = 'gateway';
  const open = addresses.filter((_, index) => failures[index] === undefined);
  if (open.length > 0) return { title, state: 'passed', detail: `the port is open at ${open.join(', ')}` };
  return {
    title,
    state: 'warning',
    detail: `cannot connect to ${addresses.map((address, index) => `${address} (${failures[index]})`).join(', ')}`,
    remedy: 'open the port on the servers; behind a port forward, give them --public-address and --public-gateway-port',
  };
}

/** A server that does not respond with its addresses is assumed to use the default port. */
async function serverAt(url: URL): Promise<ServerEntry> {
  const assumed = { name: '', apiAddress: addressOfUrl(url), gatewayAddress: `${url.hostname}:${gatewayPort}` };
  try {
    const options = { rejectUnauthorized: false, signal: AbortSignal.timeout(answerTimeoutMs) };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(new URL('/berth/v1/ca', url), options, resolve).on('error', reject).end();
    });
    let body = '';
    for await (const chunk of response) {
      body += chunk;
      if (body.length > responseBytesMax) return assumed;
    }
    return serverEntries([(JSON.parse(body) as { readonly server?: unknown }).server])[0] ?? assumed;
  } catch {
    return assumed;
  }
}

async function connectionFailure(address: string): Promise<string | undefined> {
  const { promise, resolve } = Promise.withResolvers<string | undefined>();
  const socket = connect({ ...splitAddress(address), timeout: answerTimeoutMs });
  socket.once('connect', () => resolve(undefined));
  socket.once('timeout', () => resolve(`no response within ${answerTimeoutMs / 1_000} s`));
  socket.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
  return await promise.finally(() => socket.destroy());
}

/** Checks the IPv6 address of `--node-ip`. */
export async function checkIpv6(address: string): Promise<CheckResult> {
  const title = 'IPv6';
  const problem = await ipv6Problem(address);
  if (problem === undefined) return { title, state: 'passed', detail: `this machine has the address ${address}` };
  return { title, state: 'failed', detail: problem.detail, remedy: problem.remedy };
}

/** Checks whether ufw or firewalld allows the ports. Custom firewall rules are not inspected. */
export async function checkFirewall(ports: readonly number[], podNetwork?: string): Promise<CheckResult> {
  const title = 'firewall';
  const ufw = await run('ufw', 'status').catch(() => '');
  if (/^Status: active/m.test(ufw)) return ufwResult(ufw, ports, podNetwork);
  const firewalld = await run('firewall-cmd', '--state').catch(() => '');
  if (firewalld.trim() !== 'running') return { title, state: 'passed', detail: 'neither ufw nor firewalld is active' };
  const open = (await run('firewall-cmd', '--list-ports').catch(() => '')).split(/\s+/);
  const closed = ports.filter((port) => !open.some((range) => covers(range, port, '-')));
  if (closed.length === 0) return { title, state: 'passed', detail: 'firewalld allows the required traffic' };
  const rules = closed.map((port) => `--add-port=${port}/tcp`).join(' ');
  return {
    title,
    state: 'warning',
    detail: `firewalld is active and blocks port ${closed.join(', ')}`,
    remedy: `firewall-cmd --permanent ${rules} && firewall-cmd --reload`,
  };
}

function ufwResult(status: string, ports: readonly number[], podNetwork: string | undefined): CheckResult {
  const title = 'firewall';
  const allowed = status.split('\n').flatMap((line) => /^(\S+).*\bALLOW\b/.exec(line)?.[1] ?? []);
  const closed = ports.filter((port) => !allowed.some((range) => covers(range, port, ':')));
  const keepsPodsOut = podNetwork !== undefined && !new RegExp(`ALLOW.*${RegExp.escape(podNetwork)}`).test(status);
  const remedies = [
    ...(closed.length === 0 ? [] : [`ufw allow proto tcp to any port ${closed.join(',')}`]),
    ...(keepsPodsOut ? [`ufw allow from ${podNetwork}`] : []),
  ];
  if (remedies.length === 0) return { title, state: 'passed', detail: 'ufw allows the required traffic' };
  const kept = [...closed.map((port) => `port ${port}`), ...(keepsPodsOut ? ['pods of other nodes'] : [])];
  return {
    title,
    state: 'warning',
    detail: `ufw is active and blocks ${kept.join(', ')}`,
    remedy: remedies.join(' && '),
  };
}

/** `6443`, `6443/tcp`, `6443:6445/tcp`, `6443,6444/tcp`, `Anywhere`. */
function covers(rule: string, port: number, rangeSign: string): boolean {
  if (rule === 'Anywhere') return true;
  const [numbers = '', protocol = 'tcp'] = rule.split('/');
  if (protocol !== 'tcp') return false;
  return numbers.split(',').some((range) => {
    const [first = Number.NaN, last = first] = range.split(rangeSign).map(Number);
    return port >= first && port <= last;
  });
}
