import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { buildFile, sourceBuild } from '../../../packages/upgrade/src/build.ts';
import type { UpgradeStatus } from '../../../packages/upgrade/src/upgrade-state.ts';
import type { Cluster } from './cluster.ts';
import { root, run } from './command.ts';
import { until } from './waiting.ts';

/** The version of another build with this checkout's version number, so that it is neither older nor too new. */
export function otherVersion(label: string): string {
  return sourceBuild().version.replace(/\+.*/, `+${label}`);
}

/** Makes a package below `home` that runs this checkout under another version. Its launcher first runs `prelude`. */
export async function makePackage(home: string, version: string, prelude = ''): Promise<string> {
  const directory = join(home, version, 'package');
  mkdirSync(dirname(join(directory, buildFile)), { recursive: true });
  writeFileSync(join(directory, buildFile), JSON.stringify({ ...sourceBuild(), version }));
  writeFileSync(join(directory, 'berth'), `#!/bin/sh\n${prelude}\nexec '${root}berth' "$@"\n`, { mode: 0o755 });
  await run('tar', ['-czf', `${directory}.tgz`, '-C', dirname(directory), 'package']);
  return `${directory}.tgz`;
}

export async function upgradeStatus({ kubectl }: Cluster): Promise<UpgradeStatus> {
  return JSON.parse(await kubectl.run('get', '--raw', '/berth/v1/upgrade'));
}

export function untilUpgradeEnds(cluster: Cluster): Promise<UpgradeStatus> {
  return until({
    what: 'the upgrade has ended',
    withinMs: 300_000,
    poll: () => sleep(2_000).then(() => upgradeStatus(cluster)),
    condition: ({ upgrade }) => upgrade?.phase !== 'running' && upgrade?.active.length === 0,
  });
}
