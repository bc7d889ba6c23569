import { channelOptions, withTcpKeepAlive } from '@berth/wire';
import { CertificateTrust } from '@berth/world';
import type { CallOptions, ServiceError } from '@grpc/grpc-js';
import { type ChannelCredentials, type ClientUnaryCall, credentials, type Metadata } from '@grpc/grpc-js';

export interface EtcdEndpoints {
  /** `host:port` of etcd members, e.g. `10.0.0.1:2379`. Tried in turn when one does not answer. */
  readonly endpoints: readonly [string, ...string[]];
  /** PEM. Absent: plain text, for an etcd on loopback. */
  readonly tls?: { readonly ca: string; readonly cert?: string; readonly key?: string };
  /** Deadline of one request, default 10 s. */
  readonly requestTimeoutMs?: number;
}

export const defaultRequestTimeoutMs = 10_000;

export const etcdChannelOptions: ReturnType<typeof channelOptions> = channelOptions({
  'grpc.max_receive_message_length': -1,
  'grpc.max_send_message_length': -1,
  'grpc.keepalive_time_ms': 5_000,
  'grpc.keepalive_timeout_ms': 3_000,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1_000,
  // A new client must not share the connection attempt of the one that it replaces.
  'grpc.use_local_subchannel_pool': 1,
});

export function etcdCredentials(tls: EtcdEndpoints['tls']): ChannelCredentials {
  if (tls === undefined) return withTcpKeepAlive(credentials.createInsecure());
  return withTcpKeepAlive(credentials.createFromSecureContext(new CertificateTrust(tls).secureContext));
}

/** A generated unary gRPC method. */
export type Unary<Request, Response> = (
  request: Request,
  metadata: Metadata,
  options: Partial<CallOptions>,
  callback: (error: ServiceError | null, response: Response) => void,
) => ClientUnaryCall;

export function callUnary<Request, Response>(
  call: Unary<Request, Response>,
  request: Request,
  metadata: Metadata,
  deadline: number,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    call(request, metadata, { deadline }, (error, response) => {
      if (error === null) resolve(response);
      else reject(error);
    });
  });
}
