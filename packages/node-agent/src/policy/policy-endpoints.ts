import type { IncomingMessage, ServerResponse } from 'node:http';
import { fileURLToPath } from 'node:url';
import { isIpv4, type RefusedFlow } from '@berth/api';
import { messageOf } from '../engine/engine-error.ts';
import type { HostCommands } from '../host/host-commands.ts';
import { isSandbox, type ObservedContainer } from '../pod-model/observed-container.ts';
import type { PolicyEnforcer } from './policy-enforcer.ts';

const program = fileURLToPath(new URL('./connect-program.ts', import.meta.url));

export interface PolicyEndpointsOptions {
  readonly enforcer: Pick<PolicyEnforcer, 'state'>;
  readonly refusedFlows: (namespaceUid: string) => Promise<readonly RefusedFlow[]>;
  readonly commands: HostCommands;
  readonly containersOf: (uid: string) => readonly ObservedContainer[];
}

/** Serves `/network-policies`, with `/refused` and `/try`, to servers, which have authorized the user. Never rejects. */
export async function servePolicies(
  options: PolicyEndpointsOptions,
  { method, url = '' }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  try {
    const { pathname, searchParams } = new URL(url, 'http://agent');
    const isAttempt = method === 'POST' && pathname.endsWith('/try');
    const body = isAttempt
      ? { outcome: await attempt(options, searchParams) }
      : await stateAt(options, pathname, searchParams);
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  } catch (error) {
    response.writeHead(500, { 'content-type': 'text/plain; charset=utf-8' }).end(`${messageOf(error)}\n`);
  }
}

function stateAt(options: PolicyEndpointsOptions, path: string, query: URLSearchParams): Promise<object> {
  return path.endsWith('/refused') ? options.refusedFlows(query.get('namespaceUid') ?? '') : options.enforcer.state();
}

async function attempt({ commands, containersOf }: PolicyEndpointsOptions, query: URLSearchParams): Promise<string> {
  const [uid = '', address = '', port = '', protocol = ''] = ['uid', 'address', 'port', 'protocol'].map(
    (name) => query.get(name) ?? '',
  );
  if (!isIpv4(address) || !/^\d{1,5}$/.test(port) || !['TCP', 'UDP'].includes(protocol))
    throw new Error(
      `expected an IPv4 address, a port, and TCP or UDP, got ${JSON.stringify([address, port, protocol])}`,
    );
  const state = containersOf(uid).find((found) => isSandbox(found) && found.state.kind === 'running')?.state;
  if (state?.kind !== 'running') throw new Error('the pod is not running on this node');
  const enter = ['--target', String(state.pid), '--net', '--'];
  return (await commands.run('nsenter', [...enter, process.execPath, program, protocol, address, port])).trim();
}
