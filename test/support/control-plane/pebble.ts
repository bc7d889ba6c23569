import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { eventually, freePorts, temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import {
  createCaCertificate,
  generateKeyPair,
  issueCertificate,
} from '../../../packages/control-plane/src/pki/x509.ts';

export interface Pebble extends AsyncDisposable {
  readonly directory: string;
  /** The CA of the directory's own certificate. */
  readonly ca: string;
  /** The root of the certificates that Pebble issues. */
  readonly root: string;
}

interface PebbleOptions {
  /** The address of its API. */
  readonly host?: string;
  /** The address of every name. */
  readonly siteAddress?: string;
  /** `address:port` of the DNS server to ask instead. */
  readonly resolver?: string | undefined;
}

/** Starts the ACME test server. Authorizations are reused, and a fifth of all nonces are rejected. */
export async function startPebble(
  httpPort: number,
  { host = '127.0.0.1', resolver, siteAddress = '127.0.0.1' }: PebbleOptions = {},
): Promise<Pebble> {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(await temporaryDirectory('pebble'));
  const [api, management, dns, dnsManagement] = (await freePorts(4)).map(
    (port, at) => `${at < 2 ? host : '127.0.0.1'}:${port}`,
  );
  const [caKeys, keys] = [await generateKeyPair(), await generateKeyPair()];
  const profile = { commonName: 'pebble', lifetimeMs: 86_400_000 };
  const ca = await createCaCertificate(realWorld, caKeys, { ...profile, commonName: 'pebble-ca' });
  const own = { ...profile, organizations: [], usages: ['serverAuth' as const], alternativeNames: [host] };
  const [certificate, privateKey, config] = [join(path, 'cert.pem'), join(path, 'key.pem'), join(path, 'pebble.json')];
  await writeFile(certificate, await issueCertificate(realWorld, { ...caKeys, certificate: ca }, keys.publicKey, own));
  await writeFile(privateKey, keys.privateKey);
  const pebble = { listenAddress: api, managementListenAddress: management, certificate, privateKey, httpPort };
  await writeFile(config, JSON.stringify({ pebble }));
  const start = async (program: string, flags: Readonly<Record<string, string | undefined>>): Promise<void> => {
    const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
    const env = { ...process.env, PEBBLE_VA_NOSLEEP: '1', PEBBLE_WFE_NONCEREJECT: '20', PEBBLE_AUTHZREUSE: '100' };
    const child = spawn(program, args, { env, stdio: 'ignore' });
    await once(child, 'spawn');
    const exited = once(child, 'exit');
    stack.defer(async () => void (child.kill('SIGKILL') && (await exited)));
  };
  const off = { defaultIPv6: '', http01: '', https01: '', tlsalpn01: '' };
  await start('pebble-challtestsrv', { ...off, defaultIPv4: siteAddress, dns01: dns, management: dnsManagement });
  await start('pebble', { config, dnsserver: resolver ?? dns });
  const read = async (url: string): Promise<string> => {
    const [response] = (await once(get(url, { ca, agent: false }), 'response')) as [IncomingMessage];
    return await text(response);
  };
  const root = await eventually(() => read(`https://${management}/roots/0`), 100);
  await eventually(() => read(`https://${api}/dir`));
  await eventually(async () => await (await fetch(`http://${dnsManagement}/`)).text());
  const running = stack.move();
  return { directory: `https://${api}/dir`, ca, root, [Symbol.asyncDispose]: () => running.disposeAsync() };
}
