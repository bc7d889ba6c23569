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
  const optional = ['haproxy', ...(isolated ? ['wg', 'wireguard-go', 'arping'] : [])].filter(
    (program) => !isOnPath(program),
  );
  if (missing.length === 0 && optional.length === 0) return;
  // Fail early in a container that cannot host a cluster.
  if (!isolated) await machinePid(hostEngineSocket());
  const { ensureTools } = (await import(`${installationDirectory}scripts/setup.mjs`)) as SetupScript;
  await ensureTools(Object.fromEntries(missing.map((program) => [program, program])));
  // A cluster runs without these, and its Ingresses or its network status then say what is missing.
  for (const program of optional) await ensureTools({ [program]: program }).catch(() => undefined);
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
