import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '@berth/testing';
import { attempt } from '../system/support/command.ts';

/** The files that a command loads, as V8's coverage reports them. */
export async function loadedFiles(launcher: string, args: readonly string[]): Promise<readonly string[]> {
  await using coverage = await temporaryDirectory('coverage');
  await attempt(launcher, args, { env: { NODE_V8_COVERAGE: coverage.path } });
  return readdirSync(coverage.path)
    .flatMap((name): readonly { url: string }[] => JSON.parse(readFileSync(join(coverage.path, name), 'utf8')).result)
    .filter(({ url }) => url.startsWith('file:'))
    .map(({ url }) => fileURLToPath(url));
}
