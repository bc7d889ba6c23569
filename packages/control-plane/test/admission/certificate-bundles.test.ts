import { NodeStreams } from '../../src/streams/node-streams.ts';
import { networkOutbound } from '../../src/webhooks/network-outbound.ts';
import 'reflect-metadata';
import { execFile } from 'node:child_process';
import { KeyObject, type webcrypto } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer as createProxy, request } from 'node:http';
import { createServer } from 'node:https';
import { type AddressInfo, connect, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { Worker } from 'node:worker_threads';
import { CertificateTrust, realWorld } from '@berth/world';
import { Client, Server as GrpcServer, ServerCredentials, status } from '@grpc/grpc-js';
import * as x509 from '@peculiar/x509';
import { expect, onTestFinished, test } from 'vitest';
import { etcdChannelOptions, etcdCredentials } from '../../../store/src/etcd/etcd-endpoints.ts';
import { connectToUrl, proxyFor } from '../../src/webhooks/outgoing-tls.ts';
import { callWebhook, type WebhookDependencies } from '../../src/webhooks/webhook-client.ts';

interface Issued {
  readonly subject: string;
  readonly pem: string;
  readonly privateKey: webcrypto.CryptoKey;
}

interface Profile {
  readonly by?: Issued;
  readonly isCa?: boolean;
  readonly isExpired?: boolean;
  readonly address?: string;
  readonly extension?: x509.Extension;
}

async function issue(
  subject: string,
  { by, isCa = false, isExpired, address = '127.0.0.1', extension }: Profile,
): Promise<Issued> {
  const { privateKey, publicKey } = await crypto.subtle.generateKey({ name: 'ECDSA', namedCurve: 'P-256' }, true, [
    'sign',
    'verify',
  ]);
  const certificate = await x509.X509CertificateGenerator.create({
    subject,
    issuer: by?.subject ?? subject,
    notBefore: new Date('2020-01-01'),
    notAfter: new Date(isExpired === true ? '2021-01-01' : '2120-01-01'),
    publicKey,
    signingKey: by?.privateKey ?? privateKey,
    signingAlgorithm: { name: 'ECDSA', hash: 'SHA-256' },
    extensions: [
      new x509.BasicConstraintsExtension(isCa),
      new x509.SubjectAlternativeNameExtension([
        { type: 'ip', value: address },
        { type: 'dns', value: 'hook.test' },
      ]),
      ...(extension === undefined ? [] : [extension]),
    ],
  });
  return { subject, privateKey, pem: `${certificate.toString('pem')}\n` };
}

async function listening(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function serve({ pem, privateKey }: Issued, onRequest: () => void = () => undefined): Promise<number> {
  const key = KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' });
  const server = createServer({ cert: pem, key }, (_request, response) => {
    onRequest();
    response.end('"trusted"');
  });
  return await listening(server);
}

/** The result of calling a webhook that has this certificate. An untrusted server must not see the request. */
async function outcome(presented: Issued, bundle: string): Promise<unknown> {
  let requests = 0;
  const url = `https://127.0.0.1:${await serve(presented, () => requests++)}`;
  const address = { url, caBundle: Buffer.from(bundle).toString('base64') };
  const result = await callWebhook(
    { world: realWorld, outbound: networkOutbound(new NodeStreams().open) } as WebhookDependencies,
    address,
    {},
    { timeoutMs: 30_000 },
  ).catch(({ message }) => message);
  expect(requests).toBe(result === 'trusted' ? 1 : 0);
  return result;
}

const root = await issue('CN=root', { isCa: true });
const intermediate = await issue('CN=intermediate', { by: root, isCa: true });
const leaf = await issue('CN=leaf', { by: intermediate });

test('every certificate of a bundle is trusted: a root, an intermediate, or that of the server', async () => {
  expect(await outcome({ ...leaf, pem: leaf.pem + intermediate.pem }, root.pem)).toBe('trusted');
  expect(await outcome(leaf, intermediate.pem)).toBe('trusted');
  expect(await outcome(leaf, leaf.pem)).toBe('trusted');
});

/** It runs in a thread of its own, and sets `replied` when it has written its part of the handshake. */
const threadServer = `
const { parentPort, workerData: { cert, key, replied } } = process.getBuiltinModule('node:worker_threads');
const server = process.getBuiltinModule('node:https').createServer({ cert, key }, (_, response) => response.end('hello'));
server.once('keylog', () => setImmediate(() => { Atomics.store(replied, 0, 1); Atomics.notify(replied, 0); }));
server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));`;

test('a request succeeds although the server has replied to the handshake before the request is made', async () => {
  const replied = new Int32Array(new SharedArrayBuffer(4));
  const key = KeyObject.from(leaf.privateKey).export({ type: 'pkcs8', format: 'pem' });
  const worker = new Worker(threadServer, { eval: true, execArgv: [], workerData: { cert: leaf.pem, key, replied } });
  onTestFinished(async () => void (await worker.terminate()));
  const [port] = await once(worker, 'message');
  const plain = connect(port, '127.0.0.1');
  await once(plain, 'connect');
  const socket = new CertificateTrust({ ca: intermediate.pem }).connect({ socket: plain, servername: 'hook.test' });
  expect(Atomics.wait(replied, 0, 0, 60_000)).not.toBe('timed-out');
  const [response] = await once(request({ createConnection: () => socket }).end(), 'response');
  expect(await text(response)).toBe('hello');
});

test('the CA bundle for etcd is handled the same way', async () => {
  const server = new GrpcServer();
  onTestFinished(() => server.forceShutdown());
  const call = async (ca: string, { pem, privateKey }: Issued = leaf): Promise<unknown> => {
    const key = KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' });
    const presented = ServerCredentials.createSsl(null, [
      { cert_chain: Buffer.from(pem), private_key: Buffer.from(key) },
    ]);
    const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', presented);
    const client = new Client(`127.0.0.1:${port}`, etcdCredentials({ ca }), etcdChannelOptions);
    onTestFinished(() => client.close());
    return await new Promise((resolve) =>
      client.makeUnaryRequest('/a/b', Buffer.from, String, '', (error) => resolve(error?.code)),
    );
  };
  expect(await call(intermediate.pem)).toBe(status.UNIMPLEMENTED);
  expect(await call(root.pem)).toBe(status.UNAVAILABLE);
  const ofOtherAddress = await issue('CN=other', { by: intermediate, address: '127.0.0.2' });
  expect(await call(intermediate.pem, ofOtherAddress)).toBe(status.UNAVAILABLE);
});

test('entries of a bundle that are not certificates are skipped', async () => {
  const broken = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
  expect(await outcome(leaf, `# comment\n${broken}${intermediate.pem}`)).toBe('trusted');
  expect(await outcome(leaf, broken)).toContain('the CA bundle contains no certificate');
});

test('an untrusted certificate is rejected with the reason', async () => {
  expect(await outcome(leaf, root.pem)).toContain('its issuer "CN=intermediate" cannot be verified with the CA bundle');
  expect(await outcome(await issue('CN=other', { by: intermediate }), leaf.pem)).toContain('cannot be verified');
  expect(await outcome(await issue('CN=a', { by: root, isExpired: true }), root.pem)).toContain('it is valid from');
  expect(await outcome(await issue('CN=a', { by: root, address: '127.0.0.2' }), root.pem)).toContain(
    'not for 127.0.0.1',
  );
});

const clientsOnly = new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.clientAuth]);
const onlyDomainA = new x509.Extension('2.5.29.30', true, Buffer.from('3007a0053003820161', 'hex'));

test.each<[string, Profile, Profile, RegExp]>([
  ['is trusted', {}, {}, /^trusted$/],
  ['must sign it', {}, { by: { ...root, subject: 'CN=same' } }, /cannot be verified/],
  ['must be a CA', { isCa: false }, {}, /cannot be verified/],
  ['must not have expired', { isExpired: true }, {}, /cannot be verified/],
  ['must not be restricted to other names', { extension: onlyDomainA }, {}, /cannot be verified/],
  ['does not make an expired certificate valid', {}, { isExpired: true }, /it is valid from/],
  ['does not make a client a server', {}, { extension: clientsOnly }, /cannot be verified/],
  ['does not make another name valid', {}, { address: '127.0.0.2' }, /not for 127.0.0.1/],
])('a CA with the same subject as its server %s', async (_title, caOptions, ofServer, expected) => {
  const ca = await issue('CN=same', { isCa: true, ...caOptions });
  expect(await outcome(await issue('CN=same', { by: ca, ...ofServer }), ca.pem)).toMatch(expected);
});

test('without a bundle, the system CAs are trusted', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'berth-authorities-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = join(directory, 'authorities.pem');
  await writeFile(file, intermediate.pem);
  const program = `
    import { CertificateTrust } from ${JSON.stringify(import.meta.resolve('../../../world/src/certificate-trust.ts'))};
    const socket = new CertificateTrust({}).connect({ host: '127.0.0.1', port: ${await serve(leaf)} });
    socket.end('GET / HTTP/1.0\\r\\n\\r\\n').pipe(process.stdout);`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], {
    env: { SSL_CERT_FILE: file },
  });
  expect(stdout).toContain('"trusted"');
  expect(await outcome(leaf, '')).toContain("cannot be verified with this machine's certificate authorities");
});

test('a URL is reached through HTTPS_PROXY, and its server is still verified', async () => {
  const port = await serve(leaf);
  const asked: unknown[] = [];
  const proxy = createProxy().on('connect', ({ headers, url }, client) => {
    asked.push([url, headers['proxy-authorization']]);
    if (headers['proxy-authorization'] === undefined) return void client.end('HTTP/1.1 407 No\r\n\r\n');
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(client, connect(port, '127.0.0.1'), client, () => undefined);
  });
  const address = `127.0.0.1:${await listening(proxy)}`;
  const ending = new AbortController();
  onTestFinished(() => ending.abort());
  const get = async (bundle: string, proxyUrl: string): Promise<string> => {
    const socket = await connectToUrl(new URL('https://hook.test'), bundle, ending.signal, { HTTPS_PROXY: proxyUrl });
    socket.write('GET / HTTP/1.0\r\n\r\n');
    return await text(socket);
  };
  expect(await get(intermediate.pem, `http://a:b%40@${address}`)).toContain('"trusted"');
  expect(asked).toEqual([['hook.test:443', `Basic ${btoa('a:b@')}`]]);
  await expect(get(root.pem, `http://a:b@${address}`)).rejects.toThrow('is not trusted');
  await expect(get(intermediate.pem, address)).rejects.toThrow('responded with status 407 to CONNECT hook.test:443');
});

test.each([
  ['id.example.org', '', true],
  ['localhost', '', false],
  ['127.0.0.9', '', false],
  ['[::1]', '', false],
  ['id.example.org', '*', false],
  ['id.example.org', 'other.org, Example.org', false],
  ['badexample.org', 'example.org', true],
  ['example.org', '.example.org', true],
  ['id.example.org', '*.example.org:443', false],
  ['id.example.org:8443', 'example.org:443', true],
  ['10.1.2.3', '10.0.0.0/8', false],
  ['10.1.2.3', '10.0.0.0/99,10.1.2.4', true],
  ['[fd00::1]', 'fd00::/8', false],
])('%s with NO_PROXY=%s uses the proxy: %s', (host, exceptions, isProxied) => {
  const proxy = proxyFor(new URL(`https://${host}`), { https_proxy: 'proxy.test:3128', NO_PROXY: exceptions });
  expect(proxy?.href).toBe(isProxied ? 'http://proxy.test:3128/' : undefined);
});
