import { request } from 'node:https';
import { buildVersionAnnotation } from '@berth/api';
import { releaseVersion } from '@berth/api/basics';
import { agentV1, channelOptions, consensusV1, serverV1 } from '@berth/wire';
import {
  type ChannelCredentials,
  type ClientDuplexStream,
  credentials,
  type ServiceError,
  status,
} from '@grpc/grpc-js';
import type { AgentIdentity } from '../../../../test/support/control-plane/scripted-agent.ts';
import { createCertificateRequest, keyPairOf } from '../../src/pki/x509.ts';

/** The listeners of one server, and a valid join token. */
export interface ServerAddresses {
  readonly apiUrl: string;
  readonly gateway: string;
  readonly peers: string;
  readonly agentToken: string;
}

/** The result of authentication. A caller counts as accepted even if the request then fails. */
export type Answer = 'accepted' | 'rejected' | 'unavailable';

/** A client certificate and key, and the name in the certificate. */
export interface TestClient extends AgentIdentity {
  readonly name: string;
}

export type Endpoint =
  | 'the API'
  | 'the routes that work without a quorum'
  | 'renewal'
  | 'joining with the old key'
  | 'sessions of agents'
  | 'streams of agents'
  | 'queries between servers'
  | 'reports between servers'
  | 'requests to agents of other servers'
  | 'the Raft transport';

/** Every endpoint of a server that authenticates by certificate or accepts a key. */
export const endpoints: Readonly<
  Record<Endpoint, (addresses: ServerAddresses, caller: TestClient) => Promise<Answer>>
> = {
  'the API': async ({ apiUrl }, caller) => httpAnswer(await call(apiUrl, caller, 'GET', '/api/v1/namespaces')),
  'the routes that work without a quorum': async ({ apiUrl }, caller) =>
    httpAnswer(await call(apiUrl, caller, 'GET', '/berth/v1/members')),
  renewal: async ({ apiUrl }, caller) => {
    const certificateRequest = await createCertificateRequest(keyPairOf(caller.privateKey), caller.name);
    return httpAnswer(await call(apiUrl, caller, 'POST', '/berth/v1/certificates/renew', { certificateRequest }));
  },
  'joining with the old key': async ({ agentToken: token, apiUrl }, caller) => {
    const certificateRequest = await createCertificateRequest(keyPairOf(caller.privateKey), 'x');
    const body = { token, name: 'new-node', certificateRequest };
    return httpAnswer(await call(apiUrl, {}, 'POST', '/berth/v1/join', body));
  },
  'sessions of agents': async ({ gateway }, caller) => {
    const client = new agentV1.AgentGatewayClient(gateway, tls(caller), named);
    const session = client.session();
    const node = Buffer.from(
      JSON.stringify({ metadata: { annotations: { [buildVersionAnnotation]: releaseVersion } } }),
    );
    const hello = { nodeName: caller.name, processId: 'p', protocolVersion: 1, agentVersion: '0', node };
    session.write({ message: { $case: 'hello', value: hello } });
    return await streamAnswer(client, session);
  },
  'streams of agents': async ({ apiUrl }, caller) => {
    const answer = await call(apiUrl, caller, 'GET', '/berth/v1/streams/unknown');
    // A 400 response means that authentication has passed.
    return answer.code === 400 ? 'accepted' : httpAnswer(answer);
  },
  'queries between servers': async ({ gateway }, caller) => {
    const client = new serverV1.ServerServiceClient(gateway, tls(caller), named);
    return await unaryAnswer(client, (done) => client.readClock({}, done));
  },
  'reports between servers': async ({ gateway }, caller) => {
    const client = new serverV1.ServerServiceClient(gateway, tls(caller), named);
    const report = client.reportSessions();
    report.write({ serverName: caller.name, whole: true, sessions: [] });
    return await streamAnswer(client, report);
  },
  'requests to agents of other servers': async ({ gateway }, caller) => {
    const client = new serverV1.ServerServiceClient(gateway, tls(caller), named);
    return await unaryAnswer(client, (done) => client.askNode({ nodeName: 'n', openTunnel: Buffer.alloc(0) }, done));
  },
  'the Raft transport': async ({ peers }, caller) => {
    const client = new consensusV1.ConsensusServiceClient(peers, tls(caller), named);
    return await unaryAnswer(client, (done) => client.administer({ groupId: 'another' }, done));
  },
};

const named = channelOptions({
  'grpc.ssl_target_name_override': 'kubernetes.default.svc',
  'grpc.use_local_subchannel_pool': 1,
});

function tls({ caCertificate, certificate, privateKey }: AgentIdentity): ChannelCredentials {
  const [ca, key, cert] = [caCertificate, privateKey, certificate].map((pem) => Buffer.from(pem));
  return credentials.createSsl(ca, key, cert, { checkServerIdentity: () => undefined });
}

interface HttpAnswer {
  readonly code: number;
  readonly text: string;
}

function call(
  url: string,
  { certificate: cert, privateKey: key }: Partial<AgentIdentity>,
  method: 'GET' | 'POST',
  path: string,
  body?: object,
): Promise<HttpAnswer> {
  const { promise, resolve, reject } = Promise.withResolvers<HttpAnswer>();
  const headers = body === undefined ? {} : { 'content-type': 'application/json' };
  request(url + path, { agent: false, method, cert, key, headers, rejectUnauthorized: false }, (response) => {
    let text = '';
    response.setEncoding('utf8').on('data', (chunk: string) => {
      text += chunk;
    });
    response.on('end', () => resolve({ code: response.statusCode ?? 0, text }));
  })
    .on('error', reject)
    .end(body === undefined ? undefined : JSON.stringify(body));
  return promise;
}

function httpAnswer({ code, text }: HttpAnswer): Answer {
  if (code === 200) return 'accepted';
  if (code === 401 || code === 403) return 'rejected';
  if (code === 503) return 'unavailable';
  throw new Error(`unexpected answer ${code}: ${text}`);
}

const rejections: ReadonlySet<status> = new Set([status.PERMISSION_DENIED, status.UNAUTHENTICATED]);

function rpcAnswer(error: ServiceError | null): Answer {
  if (error === null) return 'accepted';
  if (error.code === status.UNAVAILABLE) return 'unavailable';
  // An error about the request itself means that authentication has passed.
  return rejections.has(error.code) ? 'rejected' : 'accepted';
}

async function unaryAnswer(
  client: { close(): void },
  ask: (done: (error: ServiceError | null) => void) => void,
): Promise<Answer> {
  const answer = rpcAnswer(await new Promise<ServiceError | null>(ask));
  client.close();
  return answer;
}

/** Decides by the first message or the end of the stream. */
async function streamAnswer<In, Out>(client: { close(): void }, stream: ClientDuplexStream<In, Out>): Promise<Answer> {
  const { promise, resolve } = Promise.withResolvers<Answer>();
  stream.on('data', () => resolve('accepted'));
  stream.on('error', (error: ServiceError) => resolve(rpcAnswer(error)));
  stream.on('end', () => resolve('accepted'));
  const answer = await promise;
  stream.cancel();
  client.close();
  return answer;
}
