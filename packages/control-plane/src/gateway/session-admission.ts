import { agentVersion, type Node, resources } from '@berth/api';
import { versionRefusal } from '@berth/api/basics';
import { activeDrillFaults } from '@berth/api/drill';
import type { ObjectCache } from '@berth/registry';
import type { agentV1, serverV1 } from '@berth/wire';
import { responseTimeout, type World } from '@berth/world';
import { status } from '@grpc/grpc-js';
import { parseNode } from './agent-message.ts';
import type { SessionCall } from './agent-session.ts';
import { callerOf } from './rpc-caller.ts';

export interface Rejected {
  readonly kind: 'rejected';
  readonly code: status;
  readonly message: string;
}

export interface Admitted {
  readonly kind: 'admitted';
  readonly nodeName: string;
  readonly hello: agentV1.Hello;
  readonly node: Node;
  readonly process: serverV1.AgentProcess;
}

export interface AdmissionOptions {
  readonly cache: { readonly synced: boolean };
  readonly world: World;
  readonly helloMs: number;
}

const protocolVersion = 1;
/** Limited because the IDs of all nodes are sent to the other servers in one message. */
const processIdLengthMax = 64;

/** Whether the agent says that a drill silences it, and that fault is still active. */
export function isSilenced({ silencedBy }: agentV1.Hello, cache: Pick<ObjectCache, 'of'>): boolean {
  if (silencedBy === undefined) return false;
  return activeDrillFaults(cache.of(resources.drills).list()).some(({ id }) => id === silencedBy);
}

/**
 * Identifies the caller by its already verified certificate and validates its hello. The stream is left paused, so that
 * no message is lost before a listener is attached.
 */
export async function admitAgent(call: SessionCall, options: AdmissionOptions): Promise<Admitted | Rejected> {
  const caller = callerOf(call);
  if (caller?.identity.kind !== 'node')
    return rejected(status.PERMISSION_DENIED, 'a session requires a node certificate');
  const nodeName = caller.identity.name;
  const first = await firstMessage(call, options);
  if (first?.$case !== 'hello') return rejected(status.INVALID_ARGUMENT, 'the first message must be hello');
  const hello = first.value;
  if (hello.nodeName !== nodeName)
    return rejected(
      status.PERMISSION_DENIED,
      `the certificate belongs to node ${nodeName}, but the hello names ${hello.nodeName}`,
    );
  if (hello.protocolVersion !== protocolVersion)
    return rejected(
      status.FAILED_PRECONDITION,
      `this server supports version ${protocolVersion} of the agent protocol, but the agent uses version ${hello.protocolVersion}`,
    );
  if (hello.processId.length > processIdLengthMax)
    return rejected(status.INVALID_ARGUMENT, `hello.process_id must have at most ${processIdLengthMax} characters`);
  const node = parseNode(hello.node);
  if (node === undefined) return rejected(status.INVALID_ARGUMENT, 'hello.node must be a core/v1 Node as JSON');
  // With this code, an agent of any release keeps its pods running, and tries again.
  const refusal = versionRefusal(`the agent of node ${nodeName}`, agentVersion(node));
  if (refusal !== undefined) return rejected(status.FAILED_PRECONDITION, refusal);
  if (!options.cache.synced) return rejected(status.UNAVAILABLE, 'this server is still loading its state');
  const process = {
    nodeName,
    processId: hello.processId,
    // Use the server's clock, because that of a cloned machine may be wrong.
    startedAtMs: Math.max(0, options.world.clock.wallMs() - (hello.processAgeMs ?? 0)),
    address: call.getPeer().replace(/:\d+$/, ''),
    messagesHeard: 0,
    rejected: false,
  };
  return { kind: 'admitted', nodeName, hello, node, process };
}

function firstMessage(
  call: SessionCall,
  { world, helloMs }: AdmissionOptions,
): Promise<agentV1.AgentMessage['message']> {
  const { promise, resolve } = Promise.withResolvers<agentV1.AgentMessage['message']>();
  const timeout = responseTimeout(world.timers, helloMs, () => resolve(undefined));
  call.once('data', ({ message }: agentV1.AgentMessage) => {
    call.pause();
    resolve(message);
  });
  call.once('close', () => resolve(undefined));
  return promise.finally(() => timeout[Symbol.dispose]());
}

function rejected(code: status, message: string): Rejected {
  return { kind: 'rejected', code, message };
}
