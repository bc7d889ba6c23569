import { request } from 'node:https';
import { connect } from 'node:net';
import type { Clock } from '@berth/world';
import { run } from '../machine/machine-command.ts';
import type { CheckResult } from './preflight.ts';

const answerTimeoutMs = 4_000;
/** Certificates are rejected when clocks differ by five minutes. */
const clockSkewMaxMs = 240_000;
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
  const hosts = urls.map((url) => new URL(url).hostname);
  const open = await Promise.all(hosts.map((host) => isOpen(host, gatewayPort)));
  const title = 'gateway';
  if (open.includes(true)) return { title, state: 'passed', detail: `port ${gatewayPort} is open` };
  return {
    title,
    state: 'warning',
    detail: `port ${gatewayPort} on ${hosts.join(', ')} is not reachable from this machine`,
    remedy: 'open the port on the servers, unless they use a different --gateway-listen',
  };
}

async function isOpen(host: string, port: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const socket = connect({ host, port, timeout: answerTimeoutMs });
  socket.once('connect', () => resolve(true));
  socket.once('timeout', () => resolve(false));
  socket.once('error', () => resolve(false));
  const isReached = await promise;
  socket.destroy();
  return isReached;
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
