import { createHash } from 'node:crypto';
import { serviceUnavailable } from '@berth/api';
import {
  type AttemptOutcome,
  type DeniedFlow,
  type NodePolicyState,
  type PolicyCluster,
  type PolicyPod,
  PolicyResolver,
  policySectionText,
  type ReportedNode,
} from '@berth/api/network-policy';
import { messageOf, type World } from '@berth/world';
import type { OpenStream } from '../http/stream-port.ts';
import { exchange } from '../streams/proxy/proxy-exchange.ts';
import { connectToTarget } from '../streams/proxy/target-connection.ts';

export const nodesAtOnce = 32;
/** A node that has not responded by then is reported as unreachable. */
const timeoutMs = 10_000;
/** A longer response is not read. */
const responseBytesMax = 32 * 2 ** 20;

export interface NodeAnswer {
  readonly node: ReportedNode;
  readonly deniedIn: (namespace: string) => readonly DeniedFlow[];
}

/** The nodes of a fork. A connected one counts as having applied the policies. */
export interface ModelledNodes {
  isConnected(nodeName: string): boolean;
}

/** Asks agents about the policies in their kernels. An instance serves one request. */
export class PolicyAgents {
  readonly #server: { readonly openStream: OpenStream; readonly world: World };
  readonly #resolver: PolicyResolver;
  readonly #modelled: ModelledNodes | undefined;

  constructor(
    server: { readonly openStream: OpenStream; readonly world: World },
    cluster: PolicyCluster,
    modelled?: ModelledNodes,
  ) {
    this.#modelled = modelled;
    this.#server = server;
    this.#resolver = new PolicyResolver(cluster);
  }

  /** Never rejects. */
  async stateOf(name: string): Promise<NodeAnswer> {
    if (this.#modelled !== undefined)
      return {
        node: { name, state: this.#modelled.isConnected(name) ? 'applied' : 'unreachable' },
        deniedIn: () => [],
      };
    const wanted = createHash('sha256')
      .update(policySectionText(this.#resolver.sectionOf(name)))
      .digest('hex');
    try {
      const answer = await askAgent<NodePolicyState>(this.#server, name, 'GET', '');
      const { digest, problem } = answer;
      const denied = new Map(Object.entries(answer.denied).filter(([, flows]) => Array.isArray(flows)));
      return {
        node: { name, state: digest === wanted ? 'applied' : 'behind', ...(problem === undefined ? {} : { problem }) },
        deniedIn: (namespace) => denied.get(namespace) ?? [],
      };
    } catch (error) {
      return { node: { name, state: 'unreachable', problem: messageOf(error) }, deniedIn: () => [] };
    }
  }

  /** Connects from the pod's network namespace. */
  async attempt(
    { nodeName, uid }: Pick<PolicyPod, 'nodeName' | 'uid'>,
    { address, port, protocol }: { readonly address: string; readonly port: number; readonly protocol: string },
  ): Promise<AttemptOutcome> {
    const query = new URLSearchParams({ uid, address, port: String(port), protocol });
    const answer = await askAgent<{ outcome: AttemptOutcome }>(this.#server, nodeName, 'POST', `/try?${query}`).catch(
      (error: unknown) => {
        throw serviceUnavailable(`cannot try the connection on ${nodeName}: ${messageOf(error)}`);
      },
    );
    return answer.outcome;
  }
}

export async function askAgent<T>(
  { openStream, world }: { readonly openStream: OpenStream; readonly world: World },
  nodeName: string,
  method: string,
  path: string,
): Promise<T> {
  const stop = new AbortController();
  using _limit = world.timers.after(timeoutMs, () => stop.abort(new Error(`no response within ${timeoutMs / 1000} s`)));
  const route = { kind: 'node', nodeName, podUid: '' } as const;
  const connection = await connectToTarget(openStream, { port: 0, route }, stop.signal);
  stop.signal.addEventListener('abort', () => connection.destroy());
  try {
    const request = { method, path: `/network-policies${path}`, headers: {}, body: undefined };
    const { message } = await exchange(connection, 'localhost', request);
    let body = '';
    for await (const chunk of message) {
      body += chunk;
      if (body.length > responseBytesMax) throw new Error('the response is too large');
    }
    if (message.statusCode !== 200) throw new Error(body.trim());
    return JSON.parse(body) as T;
  } finally {
    connection.destroy();
  }
}
