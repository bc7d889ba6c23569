import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readYaml } from '@berth/api/basics';
import { run } from '../../system/support/command.ts';

const gatewayApiVersion = 'v1.6.3';
export const apiModule = 'sigs.k8s.io/gateway-api';
export const suiteModule: string = `${apiModule}/conformance`;

/** It is kept between runs, because compiling the suite takes minutes. */
export const buildDirectory: string = join(tmpdir(), `berth-gateway-api-${gatewayApiVersion}`);

export function go(...args: readonly string[]): Promise<string> {
  return run('go', args, { cwd: buildDirectory, env: { CGO_ENABLED: '0' }, timeoutMs: 1_200_000 });
}

/** Downloads the modules, and returns the source directory of one. */
export async function moduleDirectory(name: string): Promise<string> {
  mkdirSync(buildDirectory, { recursive: true });
  if (!existsSync(join(buildDirectory, 'go.mod'))) await go('mod', 'init', 'conformance');
  // The suite's module does not resolve without the other.
  if (!existsSync(join(buildDirectory, 'go.sum')))
    await go('get', '-t', ...[apiModule, suiteModule].map((each) => `${each}@${gatewayApiVersion}`));
  return (await go('list', '-m', '-f', '{{.Dir}}', name)).trim();
}

export function readYamlFile<T>(path: string): T {
  const documents = readYaml(readFileSync(path, 'utf8'), { depth: 100, entries: 1_000_000 });
  return documents.find(({ value }) => value !== null)?.value as T;
}
