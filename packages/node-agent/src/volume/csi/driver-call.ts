import { channelOptions } from '@berth/wire';
import {
  type CallOptions,
  type ChannelCredentials,
  type ClientOptions,
  credentials,
  Metadata,
  type ServiceError,
  status,
} from '@grpc/grpc-js';

/** Generous, because drivers format disks and wait for cloud APIs. */
const requestTimeoutMs = 120_000;

/** Reconnect within a second after a driver's crash loop. gRPC's default backoff grows to two minutes. */
const driverChannel = channelOptions({ 'grpc.max_reconnect_backoff_ms': 1_000 });

interface ClientClass<Client> {
  new (address: string, credentials: ChannelCredentials, options?: Partial<ClientOptions>): Client;
}

/** A unary method of a generated gRPC client. */
type Method<Request, Response> = (
  request: Request,
  metadata: Metadata,
  options: Partial<CallOptions>,
  callback: (error: ServiceError | null, response: Response) => void,
) => unknown;

/** A client for a local Unix socket. It connects on the first call. */
export function clientAt<Client>(type: ClientClass<Client>, socket: string): Client {
  return new type(`unix:${socket}`, credentials.createInsecure(), driverChannel);
}

/** Calls a bound unary method of a client. Rejects with the driver's error message. */
export function callDriver<Request, Response>(method: Method<Request, Response>, request: Request): Promise<Response> {
  return new Promise((resolve, reject) => {
    const options = { deadline: Date.now() + requestTimeoutMs };
    method(request, new Metadata(), options, (error, response) => {
      if (error === null) resolve(response);
      else reject(new Error(error.details === '' ? error.message : error.details, { cause: error }));
    });
  });
}

/** Whether an error from `callDriver` means that the request itself is invalid, so that a retry cannot succeed. */
export function isInfeasible(error: unknown): boolean {
  const code = codeOf(error);
  return code === status.INVALID_ARGUMENT || code === status.OUT_OF_RANGE || code === status.NOT_FOUND;
}

/** Rethrows the error unless it is NOT_FOUND. */
export function ignoreVolumeNotFound(error: unknown): void {
  if (codeOf(error) !== status.NOT_FOUND) throw error;
}

function codeOf(error: unknown): status | undefined {
  return error instanceof Error ? (error.cause as ServiceError | undefined)?.code : undefined;
}
