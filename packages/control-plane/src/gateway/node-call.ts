import { type Pod, resources, type Stored } from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import { type handleUnaryCall, status } from '@grpc/grpc-js';
import { callerOf } from './rpc-caller.ts';

/** A gRPC error status. */
export class CallError {
  readonly code: status;
  readonly details: string;

  constructor(code: status, details: string) {
    this.code = code;
    this.details = details;
  }
}

/** Wraps a gRPC handler that only nodes may call. `serve` receives the node's name and its `host:port`. */
export function nodeCall<Request, Response extends object>(
  serve: (nodeName: string, request: Request, peer: string) => Promise<Response | CallError>,
): handleUnaryCall<Request, Response> {
  return (call, answer) => {
    const caller = callerOf(call)?.identity;
    if (caller?.kind !== 'node') {
      answer(new CallError(status.PERMISSION_DENIED, 'only nodes may make this call'));
      return;
    }
    serve(caller.name, call.request, call.getPeer()).then(
      (served) => (served instanceof CallError ? answer(served) : answer(null, served)),
      (error: Error) => answer(new CallError(status.INTERNAL, error.message)),
    );
  };
}

/** Finds a pod by UID on the calling node. */
export function podOnNode(cache: Pick<ObjectCache, 'of'>, nodeName: string, podUid: string): Stored<Pod> | CallError {
  const found = cache
    .of(resources.pods)
    .by('node', nodeName)
    .find(({ metadata }) => metadata.uid === podUid);
  return found ?? new CallError(status.NOT_FOUND, `node ${nodeName} has no pod ${podUid}`);
}
