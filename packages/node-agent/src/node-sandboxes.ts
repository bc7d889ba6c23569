import { access, constants } from 'node:fs/promises';
import { join } from 'node:path';
import { BuildDirectory } from '@berth/upgrade';
import { parentCgroupName } from './cgroup/pod-cgroups.ts';
import type { NodeContext } from './host-pod-ports.ts';
import { PooledEngine } from './sandbox/pooled-engine.ts';
import { SandboxClaims } from './sandbox/sandbox-claims.ts';
import { removeFile, writeInPlace } from './volume/files/agent-files.ts';

const spareSandboxesDefault = 2;

type SandboxContext = Pick<NodeContext, 'options' | 'host' | 'scope' | 'sandboxImage' | 'metrics' | 'world' | 'log'>;

/** The engine for the node's pods. Even without spare sandboxes, it serves the pods that got one earlier. */
export async function openPooledEngine(context: SandboxContext): Promise<PooledEngine> {
  const { options, host, scope, sandboxImage: image, metrics, world, log } = context;
  const { commands, directories, engineFacts } = host;
  const size = options.spareSandboxes ?? spareSandboxesDefault;
  const obstacle = size === 0 ? undefined : await launcherObstacle(context);
  if (obstacle !== undefined) log.info({ reason: obstacle }, 'this node keeps no spare sandboxes');
  const builds = new BuildDirectory(options.dataDir);
  return new PooledEngine({
    ...host.engineOptions,
    architecture: engineFacts.fixed.architecture,
    ...{ commands, directories, scope, image, world, log },
    cgroupParent: parentCgroupName(engineFacts.fixed),
    claims: await SandboxClaims.open(options.dataDir),
    size: obstacle === undefined ? size : 0,
    // The previous build may not know spare sandboxes, and would restart their pods after an automatic rollback.
    isSuspended: () => builds.isOnTrial,
    onResult: (result) => metrics.spareSandboxRequests.inc({ result }),
  });
}

/** Why containers on this node cannot run a launcher from the data directory. */
async function launcherObstacle({ host, options }: SandboxContext): Promise<string | undefined> {
  if (host.engineFacts.fixed.securityFeatures.includes('selinux')) return 'the container engine uses SELinux';
  const path = host.directories.own(join(options.dataDir, 'exec-check'));
  try {
    await writeInPlace(path, new Uint8Array(), 0o755);
    await access(path, constants.X_OK);
    return undefined;
  } catch {
    return 'the data directory does not allow programs to run';
  } finally {
    await removeFile(path);
  }
}
