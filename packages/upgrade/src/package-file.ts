import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, open } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { get, type RequestOptions } from 'node:https';
import { dirname, join } from 'node:path';
import { messageOf, ProcessError, runProcess, writeFileAtomically } from '@berth/world';
import { type Build, buildFile, parseBuild } from './build.ts';

const packageBytesMax = 2 ** 30;
const idleMs = 60_000;

/** Servers accept a package at this path, followed by its digest, and serve it to machines. */
export const packagesPath = '/berth/v1/upgrade/packages/';

export function isDigest(text: unknown): text is string {
  return typeof text === 'string' && /^[0-9a-f]{64}$/.test(text);
}

/** Runs a program and returns its output. The error of a failed program has the end of its standard error. */
export async function runProgram(
  program: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = process.env,
): Promise<string> {
  try {
    return await runProcess(program, args, { env, timeoutMs: 300_000 });
  } catch (error) {
    if (!(error instanceof ProcessError)) throw error;
    const code = error.exitCode ?? (error.isMissing ? 'ENOENT' : 'killed');
    throw new Error(`${program} failed (${code}) ${error.detail.slice(-400)}`, { cause: error });
  }
}

async function isDebian(path: string): Promise<boolean> {
  await using file = await open(path);
  return (await file.read(Buffer.alloc(7), 0, 7, 0)).buffer.toString() === '!<arch>';
}

/** Reads the digest and the build of a Debian or npm package. `path` is absolute. */
export async function describePackage(path: string): Promise<{ readonly build: Build; readonly digest: string }> {
  const script = (await isDebian(path))
    ? 'dpkg-deb --fsys-tarfile "$1" | tar -xO "./usr/lib/berth/$2"'
    : 'tar -xzOf "$1" "package/$2"';
  const expected = `${path} is not a package from "npm run deb" or "npm pack" of a release that supports "berth upgrade"`;
  const text = await runProgram('sh', ['-c', script, 'sh', path, buildFile]).catch((error: unknown) => {
    throw new Error(`${expected}: ${messageOf(error)}`, { cause: error });
  });
  const build = parseBuild(text);
  if (build === undefined) throw new Error(`${expected}: its ${buildFile} is invalid`);
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path)) hash.update(chunk as Buffer);
  return { build, digest: hash.digest('hex') };
}

/** Unpacks a package into an empty directory, and returns the directory that contains the launcher. */
export async function unpackPackage(path: string, directory: string): Promise<string> {
  if (await isDebian(path)) {
    await runProgram('dpkg-deb', ['--extract', path, directory]);
    return join(directory, 'usr/lib/berth');
  }
  await runProgram('tar', ['-xzf', path, '--no-same-owner', '--no-same-permissions', '-C', directory]);
  return join(directory, 'package');
}

/** Writes a package to `path`. The file appears only if its content has the digest. */
export async function savePackage(content: AsyncIterable<Uint8Array>, digest: string, path: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  async function* checked(): AsyncGenerator<Uint8Array> {
    const hash = createHash('sha256');
    let bytes = 0;
    for await (const chunk of content) {
      bytes += chunk.length;
      if (bytes > packageBytesMax) throw new Error('the package is larger than 1 GiB');
      hash.update(chunk);
      yield chunk;
    }
    const found = hash.digest('hex');
    if (found !== digest) throw new Error(`the package has the SHA-256 digest ${found}, expected ${digest}`);
  }
  await writeFileAtomically(path, checked(), { durable: true, concurrent: true });
}

/** The servers to download from, as `host:port`, and the machine's credentials. */
export interface PackageSource {
  readonly addresses: readonly string[];
  readonly tls: Pick<RequestOptions, 'ca' | 'cert' | 'key' | 'checkServerIdentity'>;
}

/** Downloads a package from the first server that has an intact copy. */
export async function downloadPackage(
  { addresses, tls }: PackageSource,
  digest: string,
  path: string,
  signal: AbortSignal,
): Promise<void> {
  const errors: string[] = [];
  for (const address of addresses) {
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const options = { ...tls, agent: false, signal, timeout: idleMs };
        const call = get(`https://${address}${packagesPath}${digest}`, options, resolve).on('error', reject);
        call.on('timeout', () => call.destroy(new Error('no data arrived for 60 s')));
      });
      try {
        if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
        return await savePackage(response, digest, path);
      } finally {
        response.destroy();
      }
    } catch (error) {
      errors.push(`${address}: ${messageOf(error)}`);
    }
  }
  throw new Error(`cannot download the package: ${errors.join('; ')}`);
}
