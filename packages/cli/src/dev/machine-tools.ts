import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { installationDirectory } from '../installation.ts';
import { machinePid } from './container/own-container.ts';
import { hostEngineSocket } from './host-engine.ts';

/** The programs that agents need. The distribution's packages have different names. */
const programs = ['nft', 'ip', 'conntrack', 'iptables'];

interface SetupScript {
  readonly ensureTools: (programs: Readonly<Record<string, string>>) => Promise<void>;
}

/** Uses the system package manager to install the missing programs that a local cluster needs. */
export async function ensureMachineTools({ isolated = false }: { readonly isolated?: boolean }): Promise<void> {
  const missing = programs.filter((program) => !isOnPath(program));
  if (missing.length === 0 && isOnPath('haproxy')) return;
  // Fail early in a container that cannot host a cluster.
  if (!isolated) await machinePid(hostEngineSocket());
  const { ensureTools } = (await import(`${installationDirectory}scripts/setup.mjs`)) as SetupScript;
  await ensureTools(Object.fromEntries(missing.map((program) => [program, program])));
  // A cluster runs without it, and its Ingresses then say that it is missing.
  await ensureTools({ haproxy: 'haproxy' }).catch(() => undefined);
}

function isOnPath(program: string): boolean {
  return (process.env['PATH'] ?? '').split(delimiter).some((directory) => {
    try {
      accessSync(join(directory, program), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}
