import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { eventually, freePort, temporaryDirectory } from '@berth/testing';
import { realWorld, runProcess } from '@berth/world';
import {
  createCaCertificate,
  generateKeyPair,
  issueCertificate,
} from '../../../packages/control-plane/src/pki/x509.ts';
import { type RemoteTarget, startRelay } from './target-relay.ts';

const [host, keyId] = ['127.0.0.1', 'berth'];
const timeoutMs = 60_000;

/** Serves `root/bucket` with `rclone serve s3` over HTTPS. It checks the signature of each request. */
export async function startS3Server(root: string): Promise<RemoteTarget> {
  const program = await rcloneProgram();
  await using stack = new AsyncDisposableStack();
  const { path: files } = stack.use(await temporaryDirectory('s3'));
  const directory = join(root, 'bucket');
  await mkdir(directory, { recursive: true });
  let [port, secret] = [0, ''];
  let stop = async (): Promise<void> => undefined;
  stack.defer(() => stop());
  const restart = async (): Promise<void> => {
    await stop();
    port = await freePort();
    const tls = ['--cert', join(files, 'server.crt'), '--key', join(files, 'server.key')];
    // Tests change the directory behind the server. With no cache at all, rclone's cleanup timer takes a whole core.
    const flags = ['--addr', `${host}:${port}`, '--auth-key', `${keyId},${secret}`, '--dir-cache-time', '20ms', ...tls];
    const child = spawn(program, ['serve', 's3', root, '--config', join(files, 'rclone.conf'), ...flags], {
      stdio: 'ignore',
    });
    const exited = once(child, 'exit');
    stop = async () => void (child.kill('SIGKILL') && (await exited));
    await eventually(() => once(connect(port, host).end().resume(), 'connect'), 100);
  };
  const writeKey = (): Promise<void> => {
    secret = randomUUID();
    return writeFile(join(files, 'secret'), secret);
  };
  await Promise.all([writeKey(), writeCertificates(files)]);
  await restart();
  const relay = stack.use(await startRelay(host, () => connect({ port, host, noDelay: true })));
  const resources = stack.move();
  return {
    url: `s3:https://${host}:${relay.port}/bucket`,
    flags: `--s3-key-id ${keyId} --s3-secret-file ${files}/secret --s3-ca ${files}/ca.crt`,
    ...{ directory, relay },
    replaceKey: () => writeKey().then(restart),
    replaceIdentity: () => writeCertificates(files).then(restart),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

async function rcloneProgram(): Promise<string> {
  const program = process.env['BERTH_TEST_RCLONE'] || 'rclone';
  const [version = ''] = (await runProcess(program, ['version'], { timeoutMs })).split('\n');
  if (Number(/ v1\.(\d+)/.exec(version)?.[1]) < 65)
    throw new Error(
      `"rclone serve s3" needs rclone 1.65 or newer, found ${version}: install a newer one, for example from conda-forge, and set BERTH_TEST_RCLONE to its path`,
    );
  return program;
}

async function writeCertificates(files: string): Promise<void> {
  const [caKeys, keys] = [await generateKeyPair(), await generateKeyPair()];
  const profile = { commonName: 's3', lifetimeMs: 86_400_000 };
  const ca = await createCaCertificate(realWorld, caKeys, { ...profile, commonName: 's3-ca' });
  const own = { ...profile, organizations: [], usages: ['serverAuth' as const], alternativeNames: [host] };
  const certificate = await issueCertificate(realWorld, { ...caKeys, certificate: ca }, keys.publicKey, own);
  for (const [name, text] of Object.entries({ 'ca.crt': ca, 'server.crt': certificate, 'server.key': keys.privateKey }))
    await writeFile(join(files, name), text);
}
