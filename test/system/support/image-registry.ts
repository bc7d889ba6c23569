import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';
import { temporaryDirectory } from '@berth/testing';
import { writeTestImageFiles } from './test-image.ts';

export interface ImageRegistry extends Disposable {
  readonly port: number;
  /** Gives all tags of the repository a new image, which has the variable `VERSION`. Returns its digest. */
  publish(repository: string, version: string): string;
}

const digestOf = (content: Buffer): string => `sha256:${hash('sha256', content)}`;
const manifestType = 'application/vnd.docker.distribution.manifest.v2+json';

/** A registry on loopback that serves variants of the test image. */
export async function startImageRegistry(address = '127.0.0.1'): Promise<ImageRegistry> {
  await using directory = await temporaryDirectory('image-registry');
  const files = await readFile(await writeTestImageFiles(directory.path));
  /** By digest, and the newest manifests also by repository. */
  const stored = new Map<string, Buffer>();
  const store = (mediaType: string, content: Buffer) => {
    stored.set(digestOf(content), content);
    return { mediaType, size: content.length, digest: digestOf(content) };
  };
  const json = (value: object): Buffer => Buffer.from(JSON.stringify(value));
  const layers = [store('application/vnd.docker.image.rootfs.diff.tar.gzip', gzipSync(files, { level: 1 }))];
  const server = createServer(({ url = '' }, response) => {
    const [, repository = '', kind, version = ''] = /^\/v2\/(.+)\/(manifests|blobs)\/(.+)$/.exec(url) ?? [];
    const content = stored.get(version.startsWith('sha256:') ? version : repository);
    if (content === undefined) response.writeHead(url === '/v2/' ? 200 : 404).end();
    else {
      const type = kind === 'manifests' ? manifestType : 'application/octet-stream';
      response.setHeader('Docker-Content-Digest', digestOf(content));
      response.writeHead(200, { 'Content-Type': type, 'Content-Length': content.length }).end(content);
    }
  });
  await once(server.listen(0, address), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    publish(repository, version) {
      const image = json({
        architecture: process.arch === 'x64' ? 'amd64' : process.arch,
        os: 'linux',
        // The label lets `removeTestImages` find it.
        config: { Env: ['PATH=/bin', `VERSION=${version}`], Cmd: ['/bin/web'], Labels: { 'berth.dev/image': 'test' } },
        rootfs: { type: 'layers', diff_ids: [digestOf(files)] },
      });
      const config = store('application/vnd.docker.container.image.v1+json', image);
      const manifest = json({ schemaVersion: 2, mediaType: manifestType, config, layers });
      stored.set(repository, manifest);
      return store(manifestType, manifest).digest;
    },
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
