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

/** Drivers format disks and wait for clouds. */
const answerLimitMs = 120_000;

/** A driver that is back after a long crash loop is found within a second: gRPC alone would rest for up to two minutes. */
const driverChannel = channelOptions({ 'grpc.max_reconnect_backoff_ms': 1_000 });

interface ClientClass<Client> {
  new (address: string, credentials: ChannelCredentials, options?: Partial<ClientOptions>): Client;
}

/** A method of a generated client, as far as one question with one answer goes. */
type Method<Request, Response> = (
  request: Request,
  metadata: Metadata,
  options: Partial<CallOptions>,
  callback: (error: ServiceError | null, response: Response) => void,
) => unknown;

/** Speaks with a program of this machine that listens at a Unix socket. Nothing is sent before the first question. */
export function clientAt<Client>(type: ClientClass<Client>, socket: string): Client {
  return new type(`unix:${socket}`, credentials.createInsecure(), driverChannel);
}

/** Rejects with the driver's own words. `ask` is a bound method of the client. */
export function answerOf<Request, Response>(ask: Method<Request, Response>, request: Request): Promise<Response> {
  return new Promise((resolve, reject) => {
    const options = { deadline: Date.now() + answerLimitMs };
    ask(request, new Metadata(), options, (error, response) => {
      if (error === null) resolve(response);
      else reject(new Error(error.details === '' ? error.message : error.details, { cause: error }));
    });
  });
}

/** Whether what `answerOf` rejected with says that the question itself is at fault. */
export function isInfeasible(error: unknown): boolean {
  const code = codeOf(error);
  return code === status.INVALID_ARGUMENT || code === status.OUT_OF_RANGE || code === status.NOT_FOUND;
}

/** Throws it again, unless the driver has no such volume. */
export function unlessUnknownVolume(error: unknown): void {
  if (codeOf(error) !== status.NOT_FOUND) throw error;
}

function codeOf(error: unknown): status | undefined {
  return error instanceof Error ? (error.cause as ServiceError | undefined)?.code : undefined;
}
