import { hash } from 'node:crypto';
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { dirname } from 'node:path';
import { makePackageImage } from '../images/package-image.ts';
import { postgresDockerfile } from '../images/postgres-dockerfile.ts';
import { cachePath } from '../long/debian/debian-root.ts';
import { attempt, run } from '../system/support/command.ts';
import type { Registry } from './registry.ts';

const nameOf = (name: string): string => `berth.test/year-${name}`;
const nginxDockerfile = (tag: string): string => `FROM ${nameOf('nginx:base')}
RUN echo root:x:0: >/etc/group && echo '{"proxyTag": "${tag}"}' >/image.json
STOPSIGNAL SIGQUIT`;

const packages = {
  'python:1': ['python3', 'python3-psycopg2'],
  'postgres:base': ['postgresql-15'],
  'nginx:base': ['nginx'],
};
const dockerfiles = {
  'postgres:1': postgresDockerfile(nameOf('postgres:base')),
  'nginx:1': nginxDockerfile('1'),
  'nginx:2': nginxDockerfile('2'),
  'nginx:patched': nginxDockerfile('patched'),
};
const names = Object.keys({ ...packages, ...dockerfiles }).map(nameOf);

/** The path of an archive with the images that a team would pull from a registry. It is cached. */
export async function imageArchive(): Promise<string> {
  const path = cachePath(`year-${hash('sha256', JSON.stringify([packages, dockerfiles])).slice(0, 12)}.tar`);
  if (existsSync(path)) return path;
  try {
    for (const [name, list] of Object.entries(packages)) await makePackageImage(nameOf(name), list);
    for (const [name, input] of Object.entries(dockerfiles))
      await run('docker', ['build', '--network', 'none', '--tag', nameOf(name), '-'], { input });
    mkdirSync(dirname(path), { recursive: true });
    await run('docker', ['save', '--output', `${path}.partial`, ...names]);
    renameSync(`${path}.partial`, path);
    return path;
  } finally {
    await attempt('docker', ['rmi', ...names]);
  }
}

/** Gives this computer's engine the images from which the team builds, and the registry those of nginx. */
export async function loadImages(stack: AsyncDisposableStack, registry: Registry): Promise<void> {
  const archive = await imageArchive();
  stack.defer(async () => {
    const built = await run('docker', ['images', '--quiet', '--filter', 'label=dev.berth.test=year']);
    await attempt('docker', ['rmi', '--force', ...new Set(built.match(/\S+/g)), ...names]);
  });
  await run('docker', ['load', '--input', archive]);
  for (const name of ['nginx:1', 'nginx:2']) await registry.push(nameOf(name), name);
}

/** Moves a tag of nginx to another image, as its maintainers do after a security fix. */
export function patchProxyImage(registry: Registry, tag: string): Promise<void> {
  return registry.push(nameOf('nginx:patched'), `nginx:${tag}`);
}
