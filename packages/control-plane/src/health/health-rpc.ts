import type { HealthProblem } from '@berth/api/health';
import type { MemberAddress } from '@berth/store';
import type { serverV1 } from '@berth/wire';
import { type handleUnaryCall, Metadata, status } from '@grpc/grpc-js';
import type { ServerClients } from '../cluster/server-clients.ts';
import { callerOf } from '../gateway/rpc-caller.ts';

const responseTimeoutMs = 3_000;

/** The gRPC handler `CheckHealth`. */
export function checkHealthHandler(
  ownProblems: () => Promise<readonly HealthProblem[]>,
): handleUnaryCall<serverV1.CheckHealthRequest, serverV1.CheckHealthResponse> {
  return (call, respond) => {
    if (callerOf(call)?.identity.kind !== 'server') {
      respond({ code: status.PERMISSION_DENIED, details: 'for servers only' });
      return;
    }
    void ownProblems().then((problems) => respond(null, { problemsJson: JSON.stringify(problems) }));
  };
}

/** Calls `CheckHealth`. A simulated server is reachable but reports no problems. */
export function fetchServerHealth(
  clients: Pick<ServerClients, 'to'>,
  { gatewayAddress }: MemberAddress,
): Promise<readonly HealthProblem[]> {
  const { promise, resolve, reject } = Promise.withResolvers<readonly HealthProblem[]>();
  // gRPC compares deadlines with the system clock.
  const deadline = Date.now() + responseTimeoutMs;
  clients.to(gatewayAddress).checkHealth({}, new Metadata(), { deadline }, (error, response) => {
    if (error === null) resolve(JSON.parse(response.problemsJson) as readonly HealthProblem[]);
    else if (error.code === status.UNIMPLEMENTED) resolve([]);
    else if (error.code === status.DEADLINE_EXCEEDED)
      reject(new Error(`no response within ${responseTimeoutMs / 1_000} s`));
    else reject(new Error(error.code === status.UNAVAILABLE ? 'the connection failed' : error.details));
  });
  return promise;
}
